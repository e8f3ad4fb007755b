import { MARK_ANNOTATION } from '../../../../admission/digest-mark.ts'
import { PIN_ANNOTATION } from '../../../../policy/pin-scope.ts'
import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import { MAX_LISTED_ITEMS } from '../../../webhook/verified-list/names.ts'
import type { Obstacle } from '../../../webhook/verified-list/obstacles.ts'
import type { BlockReason, RiskReason, WorkloadGroup } from '../../audit/outage-report.ts'
import { PINNING_COST } from '../../inspect/problems.ts'
import { formatSetupCommand } from '../../rbac/verified-list.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import { adviseOnRejection, type BesideDefaultDeny, DEPLOY_AND_SYNC, repeatIn } from './advice.ts'

export type Reason<Name> = Omit<WorkloadGroup<Name>, 'workloads'> & { detail?: string | undefined }

/** Why a workload's Pods could not be replaced during an outage. */
export type Block = Reason<BlockReason>

/** Why a workload's Pods could be replaced during an outage now, but perhaps not later. */
export type Risk = Reason<RiskReason>

interface ReasonDetails extends BesideDefaultDeny {
  /**
   * True if an exception would help, because the webhook's match condition would ignore the images
   * that the exception names.
   */
  mayExempt?: boolean
  maxItems?: number | undefined
}

type Texts = (
  about: ReasonDetails & { policy: string; cluster: string },
) => [message: string, fix: string]

/** With the default timeout, one image policy that fails open leaves a twin no time. */
const SHORT_TIMEOUT = 'webhookConfiguration.timeoutSeconds: 5'

/** The manifest is the place, since its next apply may remove a digest that was set by hand. */
const WRITE_DIGEST = "write the digest into the workload's manifest, as IMAGE:TAG@sha256:…"

const TEXTS: Record<
  Exclude<
    BlockReason,
    'blocking-policy' | 'exception' | 'tag' | 'pin-pods' | 'map-policy' | `native-${string}`
  >,
  Texts
> = {
  'shared-webhook': ({ policy, defaultDeny }) => [
    `policy ${policy} shares its webhook with a policy that cannot use the verified list`,
    `set webhookConfiguration.timeoutSeconds in ${defaultDeny ? 'each policy of that webhook that cannot use the list' : 'this policy'}, which gives it a webhook of its own`,
  ],
  'match-condition': ({ policy }) => [
    `a match condition of policy ${policy} ends in an error for the Pod, so the API server denies the Pod even if it is on the verified list`,
    "let the condition handle a missing field, as in object.metadata.?labels.?tier.orValue('')",
  ],
  job: ({ policy, defaultDeny }) => [
    `policy ${policy} is evaluated for each new Job, and the API server cannot do that by itself`,
    `remove jobs from its resourceRules, or under autogen from podControllers${repeatIn(defaultDeny, policy)}. Only the Pods of a Job are then checked, and only if the policy matches Pods`,
  ],
  scaling: ({ policy, defaultDeny }) => [
    `policy ${policy} is evaluated when the Deployment's ReplicaSet is scaled up from zero, and the API server cannot do that by itself`,
    `remove replicasets from its resourceRules, or under autogen from podControllers${repeatIn(defaultDeny, policy)}`,
  ],
  'unknown-injector': () => [
    'another webhook may add an image to its Pods, and it has no Pod that shows which',
    "keep one Pod of the workload, or leave the workload out in that webhook. For a CronJob, keep a Job that has run since the last change to its Pod template's labels or annotations",
  ],
  'foreign-tag': ({ policy }) => [
    `another webhook or an operator sets an image that policy ${policy} covers, and may set it without a digest`,
    "configure that webhook or operator with the image's digest, and restart the Pods. The audit can then see that the Pod arrives with the digest",
  ],
  'too-large': ({ maxItems }) => [
    maxItems === undefined
      ? `the Pod has more than ${MAX_LISTED_ITEMS} containers and volumes, or an invalid image reference`
      : `the Pod has more than ${maxItems} containers, volumes and other items, which is more than the API server evaluates`,
    maxItems === undefined ? 'correct the image, or split the Pod' : 'split the Pod',
  ],
  rejected: ({ policy, mayExempt, ...about }) => [
    policy === ''
      ? 'the images do not pass'
      : `the images do not pass policy ${policy}, so they cannot be put on the verified list`,
    mayExempt
      ? adviseOnRejection(policy, about)
      : 'use images that pass the policy. With these policies, an exception does not help during an outage',
  ],
  'time-limit': ({ policy }) => [
    `the images pass policy ${policy} now, but one of its comparisons with the time changes within replacements.validHours`,
    `if the policy limits the age of a scan, attest a new scan and refresh. If that is not enough, lower validHours or allow a greater age, ${DEPLOY_AND_SYNC}`,
  ],
  rewritten: ({ policy }) => [
    `MutatingPolicy ${policy} fails open, so during an outage it does not rewrite the Pod's image`,
    'write the rewritten image into the template, with its digest',
  ],
  violation: ({ policy }) => [
    `the workload's next Pod or Job does not pass policy ${policy}`,
    `correct the workload, or add an exception whose match conditions name its namespace and select its Pods, ${DEPLOY_AND_SYNC}`,
  ],
  'skipped-mutation': ({ policy }) => [
    `the Pod passes policy ${policy} only after a MutatingPolicy has changed it, and MutatingPolicies do not run during an outage`,
    'write what the MutatingPolicy adds into the template',
  ],
  unavailable: () => [
    'a registry or key service did not answer or needs a login, so the images could not be verified',
    'run the audit again when that service is available, with a login that it accepts',
  ],
  timeouts: ({ cluster }) => [
    "if the functions hang, the timeouts of the webhooks that fail open add up to the API server's own limit",
    `run \`countersign sync --cluster ${cluster}\`, which shortens them. If that is not enough, let more policies share a webhook`,
  ],
  'not-listed': ({ cluster }) => [
    "the workload passes, but it is not on the cluster's verified list",
    `wait for the next refresh, or run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
  'not-asked': ({ cluster }) => [
    "the workload passes, but the cluster's webhooks do not use the verified list: they are outdated or static, or another Pod webhook runs after them",
    `run \`countersign status --cluster ${cluster}\`, which says what to change`,
  ],
  'not-synced': ({ cluster }) => [
    "the workload passes, but the cluster's webhooks lack a newer exception, or were written by an earlier release of Countersign",
    `deploy these files, and run \`countersign sync --cluster ${cluster}\``,
  ],
  'not-granted': ({ cluster }) => [
    'the workload passes, but the API server ignores the verified list, because another role binding or authorizer answers first',
    `run \`countersign status --cluster ${cluster}\`, which says what to change`,
  ],
  'no-list': ({ cluster }) => [
    'the workload passes, but the cluster lacks the ClusterRole of the verified list, or its binding',
    `unless you deleted it on purpose, run \`${formatSetupCommand(cluster)}\`, and then \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
  'not-mapped': ({ cluster }) => [
    "the Pod names a tag that is not in the cluster's digest map",
    `wait for the next refresh, or run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
  'no-owner': ({ cluster }) => [
    'the Pod names a tag, and the Deployment has no ReplicaSet for its template, by which the digest map would know the Pod',
    `resume the Deployment, or correct what keeps it from creating the ReplicaSet, and run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
  'invalid-owner': () => [
    "the Pod names a tag, and the digest map cannot hold its owner's UID or name, which has an unusual character such as a space",
    "have the Pod's creator copy the owner's real UID and name into ownerReferences",
  ],
  'no-map': ({ cluster }) => [
    'the Pod names a tag, and the cluster lacks an object of the digest map',
    `unless you deleted it on purpose, run \`${formatSetupCommand(cluster)}\`, and then \`countersign sync --cluster ${cluster}\``,
  ],
  'map-not-synced': ({ cluster }) => [
    "the Pod names a tag, and the cluster's webhooks do not use the digest map",
    `deploy these files, and run \`countersign sync --cluster ${cluster}\``,
  ],
  'map-skipped': ({ cluster }) => [
    "the digest map has the Pod's tag, but its policy skips the Pod: the policy or its binding was changed, or the Pod has 100 KB of annotations",
    `run \`countersign status --cluster ${cluster}\`, which says whether the policy was changed. If it was not, shorten the annotations`,
  ],
  'map-full': () => ['the Pod names a tag, and the digest map is full', WRITE_DIGEST],
  'map-timeouts': ({ policy, defaultDeny }) => [
    `the timeouts of the webhooks that fail open leave no time for a twin of the webhook of policy ${policy}, so the digest map cannot supply the Pod's tag`,
    // Its timeout follows its signers', and a timeout of its own can part it from one of them.
    defaultDeny?.failurePolicy === 'Ignore'
      ? `set failurePolicy: Fail in policy ${defaultDeny.name} and in the policies of its signers, ${DEPLOY_AND_SYNC}`
      : `set ${SHORT_TIMEOUT}, or less if there are several, in each policy that fails open, which then admits what takes longer, ${DEPLOY_AND_SYNC}`,
  ],
  'map-mark': ({ policy }) => [
    `policy ${policy} denies the annotation ${MARK_ANNOTATION}, which the digest map adds to the Pod`,
    `let the policy allow that annotation, ${DEPLOY_AND_SYNC}`,
  ],
  'missing-tag': () => [
    "the registry does not have the Pod's tag, so the Pod is denied whenever mutate answers",
    'push the tag again, or name a tag that exists',
  ],
  'moved-tags': ({ cluster }) => [
    'tags in two registries have moved since the newest Pod was created. While one of them is down, the next Pod gets an old and a new digest, and is not on the verified list',
    `delete one Pod of the workload, and once it is replaced, run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
}

const RISKS: Record<RiskReason, Texts> = {
  'exception-ends': () => [
    'it depends on an exception that expires within replacements.validHours',
    `make the workload pass without the exception, or extend the exception's expiresAt, ${DEPLOY_AND_SYNC}`,
  ],
  'stored-mutation': () => [
    'its running Pod may pass the ValidatingPolicies only because of a MutatingPolicy, which does not run during an outage',
    'configure the operator to set the fields that the ValidatingPolicies require',
  ],
  'injected-image': ({ cluster }) => [
    'its entry in the verified list names an injected image, and will stop matching when the injector is upgraded',
    `restart one Pod in the namespace after each upgrade of the injector, and run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
}

export function toBlock(
  reason: keyof typeof TEXTS,
  cluster: string,
  { policy, detail, ...more }: Pick<Block, 'policy' | 'detail'> & ReasonDetails = {},
): Block {
  const [message, fix] = TEXTS[reason]({ policy: policy ?? '', cluster, ...more })
  return { reason, ...(policy && { policy }), message, fix, detail }
}

export function toRisk(reason: RiskReason, cluster: string, detail: string): Risk {
  const [message, fix] = RISKS[reason]({ policy: '', cluster })
  return { reason, message, fix, detail }
}

export function fromObstacle({
  policy: compiled,
  message,
  fix,
}: Omit<Obstacle, 'selectors'>): Block {
  const policy = policyKey(compiled)
  return { reason: 'blocking-policy', policy, message: `policy ${policy} ${message}`, fix }
}

/** The kinds that `kubectl rollout restart` knows. */
const RESTARTED_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet']

/**
 * Advises how to get a digest into a workload's template, which depends on the workload's owner.
 * `isPinning` means that mutate pins the image, so that a rollout restart may be enough.
 */
export function adviseOnTag(
  { policy, detail }: Pick<Block, 'policy' | 'detail'>,
  { owner, hasOwnedTemplate, pinsOnlyPods }: ReplacedWorkload,
  isPinning: boolean,
): Block {
  const message = `the template has no digest for an image that policy ${policy} covers`
  const advise = (fix: string): Block => ({ reason: 'tag', policy, message, fix, detail })
  if (hasOwnedTemplate)
    return advise(
      'write the digest into the resource that owns the template, as IMAGE:TAG@sha256:…',
    )
  if (owner.kind === 'Job') return advise('create the Job again, with IMAGE:TAG@sha256:…')
  if (!isPinning) return advise(WRITE_DIGEST)
  if (pinsOnlyPods)
    return {
      ...advise(
        `write the digest into the workload's manifest, or annotate the workload with ${PIN_ANNOTATION}: workloads, so that the next change of its template pins it; ${PINNING_COST}`,
      ),
      reason: 'pin-pods',
      message: `only Pods are pinned (pin: pods), so the template has no digest for an image that policy ${policy} covers`,
    }
  return RESTARTED_KINDS.includes(owner.kind)
    ? advise(
        `${WRITE_DIGEST}; unless Terraform manages the workload, \`kubectl rollout restart\` does that for you`,
      )
    : advise(WRITE_DIGEST)
}

/** Says why the digest map supplies no digest for a tag of this policy, if the policy is the cause. */
export function findMapObstacle(compiled: CompiledPolicy, detail: string): Block | undefined {
  const policy = policyKey(compiled)
  const advise = (cause: string, fix: string): Block => ({
    reason: 'map-policy',
    policy,
    message: `the Pod names a tag, and policy ${policy} cannot use the digest map, because it ${cause}`,
    fix: `${fix}, ${DEPLOY_AND_SYNC}`,
    detail,
  })
  const lacking = (['mutateDigest', 'verifyDigest'] as const).filter((key) => !compiled[key])
  if (lacking.length === 0) return undefined
  const settings = lacking.map((key) => `${key}: true`).join(' and ')
  return advise(
    `lacks ${lacking.join(' and ')}`,
    `set ${settings} in the policy's validationConfigurations`,
  )
}

/** Puts the digest map first in the advice for a tag, since it changes no workload. */
export function proposeMap(block: Block, cluster: string): Block {
  const steps = `set replacements.tags: true for the cluster, run \`${formatSetupCommand(cluster)}\`, ${DEPLOY_AND_SYNC}`
  return { ...block, fix: `${steps}. Or ${block.fix}` }
}
