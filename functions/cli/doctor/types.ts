import type { ClusterConfig } from '#functions/deployment/config.ts'
import type { ClusterPolicies } from '#functions/deployment/deployment.ts'
import type { Endpoints } from '#functions/deployment/endpoints.ts'

/** `skip`: could not be looked at, because of something that is named in `found`. */
export type DiagnosisStatus = 'ok' | 'warn' | 'fail' | 'skip'

/** What was looked at, what was found, and how to mend it. No token is in any of it. */
export interface Diagnosis {
  check: string
  status: DiagnosisStatus
  found: string
  fix?: string
}

/** A client certificate for a door with mutual TLS, PEM. */
export interface ClientIdentity {
  cert: string
  key: string
}

/** The policies that one URL names. */
export interface NamedPolicies {
  scope: keyof ClusterPolicies['names']
  names: readonly string[]
}

/** A webhook that the cluster has. */
export interface AppliedWebhook extends NamedPolicies {
  isValidating: boolean
}

/** Whom to ask, and as whom. */
export interface Patient {
  cluster: ClusterConfig
  /** Where each function is, without what follows. */
  endpoints: Endpoints
  token: string
  bearer?: string
  client?: ClientIdentity
  /** PEM certificates to trust in place of public authorities. */
  ca?: string
  /** What the audit annotation `image-policy-set` has to be. */
  policySet: string
  /** The same for answers to ImageReviews, which may rest on fewer policies. */
  reviewedPolicySet: string
  /** The policies that these files give the cluster. */
  names: ClusterPolicies['names']
  /** Absent where nobody said what the cluster has. */
  applied?: readonly AppliedWebhook[]
  /** How many reviews the latency is taken from. */
  calls: number
  /** Epoch milliseconds. */
  now: () => number
  signal: AbortSignal
}

/** A check that is fine. */
export function ok(check: string, found: string): Diagnosis {
  return { check, status: 'ok', found }
}

/** A check that will hurt, and how to mend it. */
export function fail(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'fail', found, fix }
}

/** A check that may hurt. */
export function warn(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'warn', found, fix }
}

/** A check that had to be left out, and who can tell instead. */
export function skip(check: string, found: string, fix?: string): Diagnosis {
  return { check, status: 'skip', found, ...(fix !== undefined && { fix }) }
}
