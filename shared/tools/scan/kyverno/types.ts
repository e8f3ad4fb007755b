import type { Faulted } from '../../../cel/fault.ts'
import type { HttpClient } from '../../../cluster/types.ts'
import type { Live } from '../../../engine/host-calls/types.ts'
import type { EngineRun } from '../../../engine/instance.ts'
import type { Pin } from '../../../engine/pins.ts'
import type { LoadOptions } from '../../../policy/document/options.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { WebhookOptions } from '../../webhook/types.ts'
import type { ImageCoverage, JudgedRequest, PolicyChoice } from '../ports.ts'
import type { FailingField, SkippedPolicy } from '../report.ts'

/** The part of a cluster's config that verdicts depend on. */
export interface JudgedCluster {
  name: string
  mode?: string
  pin?: string
  replacements?: { tags?: boolean | undefined } | undefined
  /** Only its presence matters. */
  api?: unknown
  /** The keys of the policies that apply. All apply if this is absent. */
  policies?: readonly string[]
  exceptions?: readonly string[]
  platform?: WebhookOptions['platform']
  webhooks?: Pick<WebhookOptions, 'namespaceSelector' | 'objectSelector' | 'excludeBootstrap'> & {
    safeSelectors?: boolean
  }
}

/** The cluster of a scan without a config. */
export const NO_CONFIG: JudgedCluster = { name: 'none' }

/** Registries, key services and HTTP services, real or recorded. */
export interface ScanServices {
  live: Live
  http?: HttpClient | undefined
  /** A new deadline for the calls about one object. */
  deadline(): AbortSignal
  /** Gets the policies before any call, since a registry that they name may have a private address. */
  usePolicies?(policies: readonly CompiledPolicy[]): void
}

export interface KyvernoSettings {
  load: LoadOptions
  /** Epoch milliseconds. */
  now: number
  /** Absent without a config. */
  cluster?: JudgedCluster | undefined
  choice?: PolicyChoice | undefined
  /** Without services, no call is made. */
  services?: ScanServices | undefined
}

/** The engine as one webhook runs it for one request. */
export interface ScanRun extends EngineRun {
  asked: JudgedRequest
  settings: KyvernoSettings
  /** The request's images that have a placeholder digest, and why the real one is unknown. */
  unresolved: Map<string, string>
  /** The request's images that are not in their registry, each with mutate's error message. */
  missing: Map<string, string>
  /** The pins that take only a digest which an exception or a block names, and why theirs is unknown. */
  undecided: Map<Pin, string>
}

/** The result of one check that did not pass. */
export interface PolicyCheck extends Faulted {
  /** A path in the policy's spec. */
  check: string
  /** `tolerated`: reported, but never denied. */
  status: 'failed' | 'tolerated' | 'unknown'
  message: string
  images: readonly string[]
  /** The keys of the signers' policies whose failures default deny only repeats. */
  sameCauseAs?: readonly string[] | undefined
  /** The fields that a ValidatingPolicy fails on. An image policy fails on those of `images`. */
  fields?: readonly FailingField[]
}

/** A policy's outcome for a request. It passed if `checks` is empty. */
export type PolicyOutcome = (
  | ({ skipped: string } & Pick<SkippedPolicy, 'condition' | 'leftOutBy'>)
  | { checks: readonly PolicyCheck[]; isExempt?: true }
) & { coverage?: ImageCoverage; notes?: readonly string[] }

export type Outcomes = Map<CompiledPolicy, PolicyOutcome>
