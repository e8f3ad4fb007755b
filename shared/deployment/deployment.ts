import { toHex, utf8 } from '../bytes.ts'
import type { EngineCall } from '../engine/types.ts'
import { JsonDouble, type JsonValue, parseJson, stringifyJson } from '../json.ts'
import {
  type CompiledPolicy,
  POLICY_SCOPES,
  type PolicyOutline,
  policyId,
  policyKey,
} from '../policy/types.ts'
import type { HashPort } from '../ports.ts'
import type { AttestorDraft } from '../signature/types.ts'
import type { ClusterConfig, Config } from './config.ts'

/** What a function bundle embeds: the validated config and the compiled policies, as plain JSON. */
export interface Deployment {
  config: Config
  policies: readonly CompiledPolicy[]
  /** The policies that are evaluated only in an audit. Absent if there are none. */
  background?: readonly CompiledPolicy[]
  /** The SHA-256 hex of the fields above. It identifies the deployment in log lines. */
  hash: string
}

/** Every policy and variant. Unlike reading `policies`, this loads none of them in a function. */
export function listOutlines(deployment: Pick<Deployment, 'policies'>): readonly PolicyOutline[] {
  return deployment.policies
}

/** The JSON text that is embedded in function bundles. */
export function formatDeployment({ policies, ...rest }: Deployment): string {
  // JSON by construction; interfaces just have no index signature.
  const text = stringifyJson({ ...rest, ...packPolicies(policies) } as unknown as JsonValue)
  return needsExactParser(parseJson(text)) ? text : text.slice(0, -1) + PLAIN_END
}

/**
 * A serialized deployment ends with this if `JSON.parse` can read it without loss. That parser is
 * much faster at a cold start than `parseJson`.
 */
const PLAIN_END = ',"plain":true}'

/** Policies may hold integers beyond 2^53 and numbers such as `1.0`, which only `parseJson` keeps. */
function needsExactParser(value: JsonValue): boolean {
  if (typeof value === 'bigint' || value instanceof JsonDouble) return true
  return typeof value === 'object' && value !== null && Object.values(value).some(needsExactParser)
}

/** Serialized policies. Trusted roots (7 KB each) and fields shared by variants are stored once. */
export interface PackedPolicies {
  policies: readonly Partial<CompiledPolicy>[]
  roots: readonly string[]
}

/** Packs policies for serialization. `unpackPolicies` reverses it. */
export function packPolicies(policies: readonly CompiledPolicy[]): PackedPolicies {
  const roots: string[] = []
  const placed = policies.map((policy) =>
    withRoots(policy, (root) => {
      if (!roots.includes(root)) roots.push(root)
      return String(roots.indexOf(root))
    }),
  )
  return { policies: withoutShared(placed), roots }
}

export function unpackPolicies({ policies, roots }: PackedPolicies): CompiledPolicy[] {
  return withShared(policies).map((policy) =>
    withRoots(policy, (place) => roots[Number(place)] ?? ''),
  )
}

/** Strips from each variant the fields it shares with its base policy, which precedes it. */
function withoutShared(policies: readonly CompiledPolicy[]): Partial<CompiledPolicy>[] {
  let base: CompiledPolicy | undefined
  return policies.map((policy) => {
    if (policy.autogen === undefined) base = policy
    if (base === undefined || base === policy || policyId(base) !== policyId(policy)) return policy
    const shared = new Map(Object.entries(base).map(([name, value]) => [name, toJson(value)]))
    const isWhole = [...shared.keys()].every((name) => Object.hasOwn(policy, name))
    const own = Object.entries(policy).filter(([name, value]) => shared.get(name) !== toJson(value))
    return isWhole ? Object.fromEntries(own) : policy
  })
}

function withShared(policies: readonly Partial<CompiledPolicy>[]): CompiledPolicy[] {
  let base: CompiledPolicy | undefined
  return policies.map((policy) => {
    // `withoutShared` wrote either a whole policy or its difference from the preceding base.
    const whole = (policy.name === undefined ? { ...base, ...policy } : policy) as CompiledPolicy
    if (whole.autogen === undefined) base = whole
    return whole
  })
}

function toJson(value: unknown): string {
  // Policies are JSON by construction; interfaces just have no index signature.
  return stringifyJson(value as JsonValue)
}

/**
 * Parses the embedded Deployment. It comes from `formatDeployment`, so only presence is checked.
 */
export function parseDeployment(text: string): Deployment {
  const value: unknown = text.endsWith(PLAIN_END) ? JSON.parse(text) : parseJson(text)
  const parsed = value as Partial<Deployment & { roots: string[] }> | null
  if (!parsed?.config || !parsed.policies || !parsed.hash || !parsed.roots) {
    throw new TypeError('the bundle holds no deployment; `countersign build` makes bundles')
  }
  const { config, hash, policies, roots, background } = parsed
  return {
    config,
    policies: unpackPolicies({ policies, roots }),
    hash,
    ...(background && { background }),
  }
}

/** The policy with the trusted root of each attestor replaced. */
function withRoots(policy: CompiledPolicy, replace: (root: string) => string): CompiledPolicy {
  const attestors = policy.attestors.map((attestor) =>
    attestor.kind === 'unresolved'
      ? { ...attestor, draft: withRoot(attestor.draft, replace) }
      : withRoot(attestor, replace),
  )
  return { ...policy, attestors }
}

function withRoot<A extends AttestorDraft>(attestor: A, replace: (root: string) => string): A {
  if (attestor.kind === 'notary' || attestor.trust?.root === undefined) return attestor
  return { ...attestor, trust: { ...attestor.trust, root: replace(attestor.trust.root) } }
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
  deployment: Pick<Deployment, 'policies'>,
  cluster: Pick<ClusterConfig, 'policies' | 'exceptions'>,
  hash: HashPort,
): ClusterPolicies {
  const listed = cluster.policies && new Set(cluster.policies)
  const policies = deployment.policies.filter((policy) => listed?.has(policyKey(policy)) ?? true)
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

/** The `policySet` that a cluster's webhooks are generated with. Under `deny`, URLs have no hash. */
export function getUrlPolicySet(
  deployment: Pick<Deployment, 'config' | 'policies'>,
  cluster: Pick<ClusterConfig, 'policies' | 'exceptions'>,
  hash: HashPort,
): string | undefined {
  if (deployment.config.staleWebhooks !== 'evaluate') return undefined
  return getClusterPolicies(deployment, cluster, hash).policySet
}

const POLICY_SET_CHARS = 12

/** Hashes the policy hashes, which cover their exceptions, independently of order. */
function hashPolicySet(
  policies: readonly CompiledPolicy[],
  { exceptions }: Pick<ClusterConfig, 'exceptions'>,
  hash: HashPort,
): string {
  const members = policies.map((policy) => [policyId(policy), policy.autogen ?? '', policy.hash])
  const content = [members.map((member) => member.join(' ')).sort(), exceptions?.toSorted() ?? null]
  return toHex(hash.sha256(utf8(JSON.stringify(content)))).slice(0, POLICY_SET_CHARS)
}
