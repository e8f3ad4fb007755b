import { nodeHash } from '#functions/adapters/hash-node.ts'
import {
  type ClusterSnapshot,
  createSnapshot,
  type ProjectFiles,
  type Snapshot,
} from '#shared/deployment/snapshot/create.ts'
import type { PolicySnapshot } from '#shared/deployment/snapshot/policy.ts'
import { isExpired } from '#shared/policy/exemption.ts'
import { type CompiledPolicy, isMutatingKind, policyId } from '#shared/policy/types.ts'
import { PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import type { LetsIn, ListedChange } from '#shared/tools/fleet/audit/lets-in.ts'
import { distinct, groupsOf } from '#shared/tools/grouped.ts'
import { isListed, loosening, namePolicy, unclassified, without } from './difference.ts'
import { listWiderExceptions } from './exceptions.ts'
import { comparePolicy, describeGone } from './policies.ts'
import { compareSelectors } from './selectors.ts'
import { compareSettings, type Rules, TIGHTER } from './settings.ts'
import { createSideEffectFinder } from './side-effects.ts'

const CONFIG_RULES: Rules = {
  'exceptions.clusterWide gains': 'such an exception may apply in every namespace',
  'exceptions.clusterWide loses': TIGHTER,
  'exceptions.crossNamespace true': "any namespace may exempt from another one's policies",
  'revocation.mode "skip"': 'a signature counts although its certificate is revoked',
}

const CLUSTER_RULES: Rules = {
  'mode "audit"': 'nothing is denied',
  'mode "enforce"': TIGHTER,
  'webhooks.forceIgnore true': 'requests get in unchecked while the functions do not answer',
}

/** The result if nothing could be compared. `reason` continues "not compared:". */
export function refuseComparison(reason: string): LetsIn {
  return { isNothingNew: false, changes: [], notCompared: [reason] }
}

/**
 * Lists what the new files may let in that the old version does not. Every difference is listed unless
 * a rule knows that it lets in nothing. `notCompared` is what the caller could not give it.
 */
export function findLetIn(
  before: Snapshot,
  files: ProjectFiles,
  now: number,
  notCompared: readonly string[] = [],
): LetsIn {
  const after = createSnapshot(files, nodeHash)
  const all = [
    ...compareClusters(before, after, files.policies, now),
    ...compareSettings('the config', before.settings, after.settings, CONFIG_RULES),
    ...compareRoots(before, after),
  ]
  const rank = ({ type, isUnlimited }: ListedChange) =>
    Number(type !== 'loosening') * 2 + Number(!isUnlimited)
  const changes = all.filter(isListed).sort((a, b) => rank(a) - rank(b))
  return { isNothingNew: changes.length + notCompared.length === 0, changes, notCompared }
}

function compareRoots(before: Snapshot, after: Snapshot): ListedChange[] {
  return Object.entries(after.roots).flatMap(([mirror, hash]) => {
    const old = before.roots[mirror]
    // A deployment holds the public root only from its first keyless signer on.
    if (old === hash || (old === undefined && mirror === PUBLIC_GOOD)) return []
    return unclassified(
      `the trusted root of ${mirror} ${old ? 'changes' : 'is new'}, and decides whose certificates and logs count`,
    )
  })
}

/** A change that several clusters have gets one line, which names them unless it is in all. */
function compareClusters(
  before: Snapshot,
  after: Snapshot,
  policies: readonly CompiledPolicy[],
  now: number,
): ListedChange[] {
  const compiled = new Map(
    policies.filter(({ autogen }) => !autogen).map((each) => [policyId(each), each]),
  )
  // Most clusters of a fleet have the same policies.
  const known = new Map<string, ListedChange[]>()
  const kept = after.clusters.flatMap((next) => {
    const old = before.clusters.find(({ name }) => name === next.name)
    return old ? { old, next } : []
  })
  const found = kept.flatMap(({ old, next }) => {
    const lists = JSON.stringify([old.policies, old.exceptions, next.policies, next.exceptions])
    const ofPolicies = known.getOrInsertComputed(lists, () =>
      comparePolicies(select(before, old, now), select(after, next, now), compiled),
    )
    const own = [
      ...compareSettings('', old.settings, next.settings, CLUSTER_RULES),
      ...compareSelectors(old, next).map(({ isNarrower, text }) =>
        isNarrower
          ? loosening(`the webhooks send only ${text}`)
          : unclassified(`the webhooks send ${text}`),
      ),
    ].filter(isListed)
    return [
      ...own.map((change) => ({ change, cluster: next.name, isOwn: true })),
      ...ofPolicies.map((change) => ({ change, cluster: next.name, isOwn: false })),
    ]
  })
  const getName = ({ name }: ClusterSnapshot) => name
  return [
    ...without(before.clusters, after.clusters, getName).map(({ name }) =>
      loosening(`cluster ${name} is gone from the config, so no policy is evaluated for it`),
    ),
    ...groupsOf(found, ({ change }) => change.message).map((same) => {
      const clusters = [...new Set(same.map(({ cluster }) => cluster))]
      const [{ change, isOwn }] = same
      return isOwn || clusters.length < kept.length ? { ...change, clusters } : change
    }),
    ...without(after.clusters, before.clusters, getName).map(({ name }) =>
      unclassified(`cluster ${name} is new`),
    ),
  ]
}

/** The cluster's policies, each with the exceptions that apply in it and have not ended. */
function select({ policies }: Snapshot, cluster: ClusterSnapshot, now: number): PolicySnapshot[] {
  return policies
    .filter(({ key }) => cluster.policies?.includes(key) ?? true)
    .map((policy) => ({
      ...policy,
      exceptions: policy.exceptions.filter(
        ({ name, expiresAt = now }) =>
          (cluster.exceptions?.includes(name) ?? true) && !isExpired({ expiresAt }, now),
      ),
    }))
}

function comparePolicies(
  old: readonly PolicySnapshot[],
  next: readonly PolicySnapshot[],
  compiled: ReadonlyMap<string, CompiledPolicy>,
): ListedChange[] {
  const oldById = new Map(old.map((each) => [each.id, each]))
  const pairs = next.map((after) => {
    const policy = compiled.get(after.id)
    if (policy === undefined) throw new TypeError(`no policy ${after.id} is behind the snapshot`)
    return { before: oldById.get(after.id), after, policy }
  })
  const defaultDeny = old.filter(({ role }) => role === 'default deny')
  const findSideEffect = createSideEffectFinder(pairs.map(({ policy }) => policy))
  const edited = pairs.flatMap((pair) => {
    const { before, after, policy } = pair
    const found = comparePolicy(pair, policy, defaultDeny)
    const listed = found.filter(isListed)
    const [reason] = distinct(found).flatMap((each) =>
      isListed(each) ? [] : (findSideEffect(policy, each.by) ?? []),
    )
    if (reason === undefined) return listed
    const stricter = isMutatingKind(after.kind) ? 'applies more often' : 'is stricter'
    const message = `${namePolicy(after)} ${before ? stricter : 'is new'}, and ${reason}`
    return [...listed, unclassified(message)]
  })
  return [
    ...without(old, next, ({ id }) => id).map((each) => describeGone(each, defaultDeny)),
    ...edited,
    ...listWiderExceptions(pairs),
  ]
}
