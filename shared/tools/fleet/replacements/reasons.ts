import { PIN_ANNOTATION } from '../../../policy/pin-scope.ts'
import { policyKey } from '../../../policy/types.ts'
import { MAX_LISTED_ITEMS } from '../../webhook/replacements/names.ts'
import type { Obstacle } from '../../webhook/replacements/obstacles.ts'
import type { BlockedGroup, BlockReason } from '../audit/report.ts'
import { formatSetupCommand } from '../rbac/replacements.ts'

/** Why a workload's Pods could not be replaced during an outage. */
export type Block = Omit<BlockedGroup, 'workloads'> & { detail?: string | undefined }

type Texts = (about: { policy: string; cluster: string }) => [message: string, fix: string]

const TEXTS: Record<Exclude<BlockReason, 'blocking-policy'>, Texts> = {
  'shared-webhook': ({ policy }) => [
    `policy ${policy} shares its webhook with a policy that cannot use the verified list`,
    'set webhookConfiguration.timeoutSeconds in this policy, which gives it a webhook of its own',
  ],
  'match-condition': ({ policy }) => [
    `a match condition of policy ${policy} fails for the Pod, so the API server refuses it, listed or not`,
    "let the condition handle a missing field, as in object.metadata.?labels.?tier.orValue('')",
  ],
  job: ({ policy }) => [
    `policy ${policy} is evaluated for each new Job, and the verified list has only Pods`,
    'keep Jobs out of the policy, which for autogen means removing jobs from podControllers; an image policy still evaluates their Pods',
  ],
  tag: ({ policy }) => [
    `the template has no digest for an image that policy ${policy} covers`,
    'write the digest into the template, as IMAGE:TAG@sha256:…',
  ],
  'pin-pods': ({ policy }) => [
    `under pin: pods, the template keeps the tag of an image that policy ${policy} covers`,
    `write the digest into the template, or annotate the workload with ${PIN_ANNOTATION}: workloads, so that its next new image is pinned`,
  ],
  'foreign-tag': ({ policy }) => [
    `another webhook or an operator writes an image that policy ${policy} covers, and may write it as a tag`,
    'configure it with the digest, and then restart one Pod, so that the audit sees the digest',
  ],
  'too-large': () => [
    `the Pod has more than ${MAX_LISTED_ITEMS} containers and volumes, or an invalid image reference`,
    'correct the image, or split the Pod',
  ],
  rejected: ({ policy }) => [
    policy === ''
      ? 'the images do not pass'
      : `policy ${policy} does not pass the images by itself and without exceptions`,
    'run images that pass; neither an exception nor the Audit action gets an image onto the verified list',
  ],
  unavailable: () => [
    'a registry or key service did not answer or needs a login, so the images could not be verified',
    'run the audit again when it answers, with a login that it accepts',
  ],
  'not-listed': ({ cluster }) => [
    "the images pass, but are not on the cluster's verified list yet",
    `wait for the next refresh, or run \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
  'not-asked': ({ cluster }) => [
    "the images pass, but the cluster's webhooks do not use the verified list: they are outdated or static, or another Pod webhook runs after them",
    `run \`countersign status --cluster ${cluster}\`, which says what to change`,
  ],
  'no-list': ({ cluster }) => [
    'the images pass, but the cluster lacks the ClusterRole of the verified list, or its binding',
    `unless that is meant, run \`${formatSetupCommand(cluster)}\`, and then \`countersign sync --refresh-only --cluster ${cluster}\``,
  ],
}

export function toBlock(
  reason: keyof typeof TEXTS,
  cluster: string,
  { policy, detail }: Pick<Block, 'policy' | 'detail'> = {},
): Block {
  const [message, fix] = TEXTS[reason]({ policy: policy ?? '', cluster })
  return { reason, ...(policy && { policy }), message, fix, detail }
}

export function fromObstacle({ policy: compiled, message, fix }: Obstacle): Block {
  const policy = policyKey(compiled)
  return { reason: 'blocking-policy', policy, message: `policy ${policy} ${message}`, fix }
}
