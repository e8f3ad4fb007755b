import { toHex, utf8 } from '../bytes.ts'
import type { EngineCall } from '../engine/types.ts'
import { listIndexOutlines, type PolicyIndex } from '../policy/policy-index.ts'
import {
  type CompiledPolicy,
  POLICY_SCOPES,
  type PolicyOutline,
  policyId,
  policyKey,
} from '../policy/types.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig, Config } from './config.ts'

/** What a function bundle embeds: the validated config and the compiled policies, as plain JSON. */
export interface Deployment {
  config: Config
  policies: readonly CompiledPolicy[]
  /** The policies that are evaluated only in an audit. Absent if there are none. */
  background?: readonly CompiledPolicy[]
  /** The SHA-256 hex of the fields above. It identifies the deployment in log lines. */
  hash: string
  /**
   * Set by `serve`, and in a function, where reading `policies` may load them all. It is not
   * enumerable, so that a copy with other policies does not keep it.
   */
  readonly index?: PolicyIndex
}

/** Adds the index of its policies to a deployment. */
export function withIndex(deployment: Deployment, index: PolicyIndex): Deployment {
  return Object.defineProperty(deployment, 'index', { value: index })
}

/** Every policy and variant. Unlike reading `policies`, this loads few of them in a function. */
export function listOutlines(
  deployment: Pick<Deployment, 'policies' | 'index'>,
): readonly PolicyOutline[] {
  return deployment.index ? listIndexOutlines(deployment.index) : deployment.policies
}

/** The policies and exceptions that apply to one cluster. */
export interface ClusterPolicies {
  /** Keys (`policyKey`). A key grants the policies of every kind that have it. */
  granted: ReadonlySet<string>
  /** The exceptions that apply. Absent means all. */
  exceptions?: ReadonlySet<string>
  /** A SHA-256 hex prefix of these policies and exceptions, independent of other config. */
  policySet: string
  /** The policy names that webhook URLs may contain, by route. */
  names: Readonly<Record<EngineCall['scope'], ReadonlySet<string>>>
}

/** Selects the policies and exceptions that apply to a cluster. */
export function getClusterPolicies(
  deployment: Pick<Deployment, 'policies' | 'index'>,
  cluster: Pick<ClusterConfig, 'policies' | 'exceptions'>,
  hash: HashPort,
): ClusterPolicies {
  const policies = listClusterOutlines(deployment, cluster)
  const names = Object.entries(POLICY_SCOPES).map(([kind, scope]) => [
    scope,
    new Set(policies.filter((policy) => policy.kind === kind).map(({ name }) => name)),
  ])
  return {
    granted: new Set(policies.map(policyKey)),
    ...(cluster.exceptions && { exceptions: new Set(cluster.exceptions) }),
    policySet: hashPolicySet(policies, cluster, hash),
    names: Object.fromEntries(names),
  }
}

const POLICY_SET_CHARS = 12

/** Hashes the policy hashes, which cover their exceptions, independently of order. */
function hashPolicySet(
  policies: readonly PolicyOutline[],
  { exceptions }: Pick<ClusterConfig, 'exceptions'>,
  hash: HashPort,
): string {
  const members = policies.map((policy) => [policyId(policy), policy.autogen ?? '', policy.hash])
  const content = [members.map((member) => member.join(' ')).sort(), exceptions?.toSorted() ?? null]
  return toHex(hash.sha256(utf8(JSON.stringify(content)))).slice(0, POLICY_SET_CHARS)
}

/** Like `listOutlines`, for the policies that one cluster runs. */
export function listClusterOutlines(
  deployment: Pick<Deployment, 'policies' | 'index'>,
  cluster: Pick<ClusterConfig, 'policies'>,
): PolicyOutline[] {
  const listed = cluster.policies && new Set(cluster.policies)
  return listOutlines(deployment).filter((policy) => listed?.has(policyKey(policy)) ?? true)
}
