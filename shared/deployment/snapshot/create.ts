import { getDraft, policyId } from '../../policy/types.ts'
import type { HashPort } from '../../ports.ts'
import type { ClusterConfig, MirrorRoot } from '../config.ts'
import type { Deployment } from '../deployment.ts'
import { type PolicySnapshot, type Selectors, snapshotPolicy } from './policy.ts'
import { hashOf, type Settings, toSettings } from './settings.ts'

/**
 * All that may decide admission in one version of a project, as plain JSON. A member of a policy or
 * of the config is in it unless it is left out by name, so a new member cannot be missed. Two
 * snapshots can be compared only if the same code has made them.
 */
export interface Snapshot {
  settings: Settings
  /** By mirror, a hash of its trusted root. */
  roots: Readonly<Record<string, string>>
  clusters: readonly ClusterSnapshot[]
  policies: readonly PolicySnapshot[]
}

export interface ClusterSnapshot extends Selectors {
  name: string
  /** The keys of its policies and of its exceptions. Absent means all. */
  policies?: readonly string[] | undefined
  exceptions?: readonly string[] | undefined
  settings: Settings
}

export interface ProjectFiles extends Pick<Deployment, 'config' | 'policies'> {
  /** Every trusted root of the config. A deployment holds only those that its attestors use. */
  roots?: readonly MirrorRoot[]
  /** `exceptions.maxDays`, which is no part of a deployment. */
  maxExceptionDays?: number | undefined
}

const NEUTRAL_IN_CONFIG = [
  // These say where files are, and what those hold is compared.
  ...['policies', 'ignoreOtherKinds', 'trust', 'policyBundle.key.file'],
  // These only report a decision, or check a deployment.
  ...['contact', 'events', 'metrics', 'deployCheck'],
  // A build adds this, and no file has it.
  'kms.pinned',
]

const NEUTRAL_IN_CLUSTER = [
  // The contents of these files are compared.
  ...['api.caFile', 'pullSecrets.caFile', 'controller.caFile'],
  // This only reports a decision.
  'events',
]

export function createSnapshot(
  { config: { clusters, ...config }, policies, roots = [], maxExceptionDays }: ProjectFiles,
  hash: HashPort,
): Snapshot {
  const variants = Map.groupBy(
    policies.filter(({ autogen }) => autogen !== undefined),
    policyId,
  )
  const written = policies.filter(({ autogen }) => autogen === undefined)
  const texts = new Map<string, unknown>()
  for (const attestor of written.flatMap(({ attestors }) => attestors)) {
    const [draft, mirror] = [getDraft(attestor), attestor.fromConfig?.mirror]
    if (mirror !== undefined && draft.kind !== 'notary') texts.set(mirror, draft.trust?.root ?? '')
  }
  for (const { mirror, ...root } of roots) texts.set(mirror, root)
  const exceptions = { ...config.exceptions, maxDays: maxExceptionDays }
  return {
    settings: toSettings({ ...config, exceptions }, hash, NEUTRAL_IN_CONFIG),
    roots: Object.fromEntries([...texts].map(([mirror, root]) => [mirror, hashOf(root, hash)])),
    clusters: clusters.map((each) => snapshotCluster(each, hash)),
    policies: written.map((each) => snapshotPolicy(each, variants.get(policyId(each)) ?? [], hash)),
  }
}

function snapshotCluster(cluster: ClusterConfig, hash: HashPort): ClusterSnapshot {
  const { name, policies, exceptions, mode = 'enforce', webhooks: all = {}, ...rest } = cluster
  const { namespaceSelector = {}, objectSelector = {}, ...webhooks } = all
  const settings = toSettings({ ...rest, mode, webhooks }, hash, NEUTRAL_IN_CLUSTER)
  return { name, policies, exceptions, namespaceSelector, objectSelector, settings }
}
