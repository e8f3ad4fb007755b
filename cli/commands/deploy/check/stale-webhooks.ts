import { findShare } from '#functions/middleware/mutating.ts'
import { readStaleUrl } from '#functions/middleware/stale-webhook.ts'
import { type CalledUrl, createUrlReader } from '#functions/middleware/webhook-url.ts'
import { findCluster, listEnforced, listPolicies } from '#shared/deployment/changes.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import type { DescribedPolicy, Description } from '#shared/deployment/description.ts'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import type { JsonObject } from '#shared/json.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { selectorKey } from '#shared/policy/selector.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  isMutatingScope,
  POLICY_SCOPES,
  policyId,
  policyKeys,
} from '#shared/policy/types.ts'
import { selectsByLabels } from '#shared/policy/url-hashes.ts'
import { listPodPolicies } from '#shared/tools/fleet/inspect/check/sampled-pod.ts'
import { findGitOpsToolOfAny } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { listDenyingWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { selectForPods } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import {
  adviseRemoval,
  adviseUpdate,
  isStaticCluster,
} from '#shared/tools/fleet/inspect/static-webhooks.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import type { ReadCluster } from './clusters.ts'
import type { Fault } from './faults.ts'

// Until the next sync, the new version is called by the webhooks of the previous policies.
// docs/guides/clusters.md#changing-policies says what it denies then.

const GUIDE = 'docs/guides/clusters.md#changing-policies'

/** Finds what the new version would deny only because the applied webhooks are not synced yet. */
export function checkAppliedWebhooks(
  read: ReadCluster,
  before: Description | undefined,
  after: Description,
): Fault[] {
  const { subject, applied } = read
  const { deployment, cluster } = subject
  // With a bundle, the files do not say which policies the functions have.
  if (deployment.config.policyBundle !== undefined || cluster.mode === 'audit') return []
  const toFault = (kind: Fault['kind'], names: readonly string[], say: (list: string) => string) =>
    names.length > 0 ? [{ kind, cluster: cluster.name, message: say(names.join(', ')) }] : []
  const old = findCluster(before, cluster.name)
  const was = before && old && listPolicies(before, old)
  const enforced = before && old ? listEnforced(before, old) : []
  const own = findCluster(after, cluster.name)
  const listLabels = (policies: readonly DescribedPolicy[]) =>
    [...new Set(policies.flatMap(({ labelWebhook }) => labelWebhook ?? []))].sort().join()
  const hasSameLabels = was && own && listLabels(was) === listLabels(listPolicies(after, own))
  const isStatic = isStaticCluster(cluster)
  const isAtRisk = !cluster.api && was && own && !hasSameLabels
  const byLabels = isAtRisk ? listEnforced(after, own).filter((each) => each.labelWebhook) : []
  const ofUnread = toFault(
    'unknown',
    byLabels.map(({ key }) => key),
    (list) =>
      isStatic
        ? `until its static webhooks are replaced, policy ${list} may deny Pods in every namespace. Set clusters[].api, or deploy with --force and at once ${adviseUpdate(cluster)}`
        : `until the next sync, policy ${list} may deny Pods in every namespace, and its webhooks could not be read: ${read.unreadWebhooks}`,
  )
  if (applied === undefined) return ofUnread
  const tool = findGitOpsToolOfAny(applied)
  const update = adviseUpdate({ ...cluster, tool }, 'sync')
  const ofStored = tool ? `First, ${update}` : 'Run `countersign sync` first'
  // No sync updates the stored webhooks of a cluster whose config says that it has static ones.
  const syncFirst = isStatic
    ? `First, ${adviseRemoval(`countersign sync --cluster ${cluster.name}`)}`
    : ofStored
  // If the serving version also has a policy that selects namespaces by label, syncing first would
  // make that version deny Pods in the same way.
  const isDeniedEitherWay = !isStatic && enforced.some(({ labelWebhook }) => labelWebhook)
  const firstStep = isDeniedEitherWay
    ? `Set clusters[].api. Without it, some Pods are denied whether you deploy or sync first, so deploy with --force and ${update} at once`
    : `${syncFirst}, or set clusters[].api`
  const webhooks = listDenyingWebhooks(applied)
  const stale = selectForStale(subject, webhooks)
  const undecidable = stale.flatMap((url) => listUndecidable(subject, url))
  // Default deny would deny every image of a signer that is on trial by itself.
  const defaultDeny = policyKeys(listPodPolicies(subject).filter(isDefaultDeny).filter(denies))
  const onTrial = ['it', ...defaultDeny.map((key) => `policy ${key}`)].join(' and ')
  return [
    ...(isStatic ? ofUnread : []),
    ...toFault(
      'broken',
      listMissingMutations(subject, webhooks),
      (list) =>
        `the webhooks name ${list}, which the new version does not have, so it would deny every request from those webhooks. ${syncFirst}. If you also add a policy, keep the old one for one deployment`,
    ),
    ...toFault(
      hasSameLabels && undecidable.every((each) => enforced.some(({ id }) => id === policyId(each)))
        ? 'earlier'
        : 'denial',
      policyKeys(undecidable),
      (list) =>
        `until the next sync, policy ${list} would deny Pods in every namespace, because it selects namespaces by labels that the functions cannot read. ${firstStep} (${GUIDE})`,
    ),
    ...toFault(
      'denial',
      policyKeys(stale.flatMap((url) => listUnordered(subject, url))),
      (list) =>
        `until the next sync, policy ${list} would deny Pods, because the applied webhooks might not run it exactly once. ${syncFirst} (${GUIDE})`,
    ),
    ...toFault(
      'denial',
      policyKeys(listUnpinned(subject, applied, stale)),
      (list) =>
        `until the next sync, policy ${list} would deny every Pod with a tag, because no applied webhook pins images. Deploy ${onTrial} with \`validationActions: [Audit]\` first, and ${update} (${GUIDE})`,
    ),
  ]
}

/** Reads the URLs as the new version would. */
function readUrls({ deployment, cluster, hash }: DeployedCluster, webhooks: readonly JsonObject[]) {
  const expand = createNameExpander(deployment, cluster, hash)
  const read = createUrlReader(getClusterPolicies(deployment, cluster, hash), expand)
  return listUrls([{ webhooks: [...webhooks] }]).map(({ scope, path }) => read(scope, path))
}

/**
 * A cluster may have stored a webhook for MutatingPolicies whose URL has no hashes. The functions run
 * exactly the policies that it names, and deny if they lack one.
 */
function listMissingMutations(subject: DeployedCluster, webhooks: readonly JsonObject[]): string[] {
  const lost = readUrls(subject, webhooks)
    .filter(({ scope, hashes }) => isMutatingScope(scope) && hashes === undefined)
    .flatMap(({ unknown }) => unknown)
  return [...new Set(lost)]
}

/**
 * Returns the URLs of the Pod webhooks that were generated for another set of policies. The new
 * version evaluates its own policies for their calls.
 */
function selectForStale(subject: DeployedCluster, webhooks: readonly JsonObject[]): CalledUrl[] {
  const { deployment, cluster, hash } = subject
  const { policySet } = getClusterPolicies(deployment, cluster, hash)
  const forPods = webhooks.filter((webhook) => selectForPods([webhook]).length > 0)
  return readUrls(subject, forPods).filter(({ hashes }) => !hashes?.startsWith(`${policySet}-`))
}

/** The policies for Pods that a stale webhook runs, and whose error denies. */
function listPoliciesRunBy(subject: DeployedCluster, { scope }: CalledUrl): CompiledPolicy[] {
  return listPodPolicies(subject).filter((policy) =>
    isMutatingKind(policy.kind)
      ? POLICY_SCOPES[policy.kind] === scope && policy.failurePolicy === 'Fail'
      : !isMutatingScope(scope) && denies(policy),
  )
}

function listUndecidable(subject: DeployedCluster, url: CalledUrl): CompiledPolicy[] {
  const { deployment, cluster, hash } = subject
  if (cluster.api !== undefined) return []
  const stale = readStaleUrl(url, deployment, getClusterPolicies(deployment, cluster, hash), hash)
  const share = isMutatingScope(url.scope) ? findOwnShare(subject, url) : undefined
  if (isMutatingScope(url.scope) ? share === undefined : stale.hasOtherSelectors) return []
  return listPoliciesRunBy(subject, url).filter(
    (policy) =>
      selectsByLabels(policy) &&
      (share?.includes(policy.name) ?? true) &&
      selectorKey(policy.matchConstraints.namespaceSelector) !== stale.selector,
  )
}

function listUnordered(subject: DeployedCluster, url: CalledUrl): CompiledPolicy[] {
  const share = isMutatingScope(url.scope) ? findOwnShare(subject, url) : undefined
  if (share === undefined) return []
  return listPoliciesRunBy(subject, url).filter(({ name, isReinvoked }) =>
    share.includes(name) ? share.isReinvoked && !isReinvoked : share.mayHaveLost,
  )
}

function findOwnShare({ deployment, cluster, hash }: DeployedCluster, url: CalledUrl) {
  const { names } = getClusterPolicies(deployment, cluster, hash)
  return findShare(url, [...names[url.scope]], hash)
}

/**
 * Lists the policies that would deny every tag until the next sync. A stale validating webhook
 * already evaluates a new image policy, but no applied mutating webhook pins images for it yet.
 */
function listUnpinned(
  subject: DeployedCluster,
  applied: readonly JsonObject[],
  stale: readonly CalledUrl[],
) {
  const validating = stale.find(({ scope }) => !isMutatingScope(scope))
  const pins = listUrls(applied).some(
    ({ phase, scope }) => phase === 'mutate' && !isMutatingScope(scope),
  )
  if (validating === undefined || pins) return []
  return listPoliciesRunBy(subject, validating).filter(
    (policy) => isImagePolicy(policy) && policy.mutateDigest && policy.verifyDigest,
  )
}
