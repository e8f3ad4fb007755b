import { listSome } from '#shared/listing.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  isValidatingKind,
} from '#shared/policy/types.ts'
import { isNewerVersion } from '#shared/tools/fleet/inspect/functions/version.ts'
import type { Job } from './job.ts'

// Functions before this version took their rules from the config's retired keys. No check notices
// where today's rules admit more or pin less, so `deploy` says it.
const ONE_BEHAVIOUR_SINCE = '0.11.0-dev'

const GUIDE = 'docs/guides/upgrading.md#a-config-of-an-earlier-version'

type Project = Pick<Job, 'config' | 'written'>

/**
 * Says what changes for this config when the serving functions are replaced, if anything does.
 * `versions` and `policies` are undefined if they are not known.
 */
export function describeUpgrade(
  project: Project,
  versions: readonly string[] | undefined,
  policies: readonly CompiledPolicy[] | undefined,
): string | undefined {
  const version = versions?.find((each) => isNewerVersion(ONE_BEHAVIOUR_SINCE, each))
  if (versions !== undefined && version === undefined) return undefined
  // With a bundle, the files do not say which policies the functions have.
  const changes = listChanges(project, project.config.policyBundle ? undefined : policies)
  if (changes.length === 0) return undefined
  const cause =
    version === undefined
      ? 'the serving functions do not say their version. If they are from before 0.11.0, this deployment changes'
      : `this deployment replaces functions of ${version}, and changes`
  const lines = changes.map((change) => `  - ${change}\n`).join('')
  return `warning: ${cause} what your config does:\n${lines}  The steps are in ${GUIDE}.\n`
}

function listChanges(
  { config, written: { retired, clustersWithoutPin } }: Project,
  policies: readonly CompiledPolicy[] | undefined,
): string[] {
  const mayHave = (test: (policy: CompiledPolicy) => boolean) => policies?.some(test) ?? true
  const isBefore = (defaults: string) =>
    retired.defaults === undefined || isNewerVersion(`${defaults}.0`, `${retired.defaults}.0`)
  const hadNoTrials = !(retired.trialUntilDeny ?? !isBefore('0.7'))
  const hadStrictOrder = retired.staleWebhooks ? retired.staleWebhooks === 'deny' : isBefore('0.7')
  const hasOtherHashes = isBefore('0.9') || hadNoTrials
  const pinningPods = config.clusters.filter(({ pin }) => pin !== 'workloads')
  const unpinned = pinningPods
    .map(({ name }) => name)
    .filter((name) => clustersWithoutPin.includes(name))
  const pins = mayHave(isImagePolicy)
  const mayHaveSkipped = (key: string, isKind: (kind: CompiledPolicy['kind']) => boolean) =>
    config.ignoreOtherKinds && !retired[key] && mayHave(({ kind }) => isKind(kind))
  return [
    pins &&
      unpinned.length > 0 &&
      `Templates of workloads get no more digests in ${listSome(unpinned)}, only Pods do. To keep pinning them, write \`pin: workloads\`.`,
    pins &&
      (unpinned.length > 0 || (isBefore('0.7') && pinningPods.length > 0)) &&
      'A digest that was set by hand goes at the next apply of its tag, which starts a rollout.',
    (isBefore('0.10') || hadNoTrials) &&
      mayHave((policy) => isImagePolicy(policy) && isOnTrial(policy)) &&
      'A policy without Deny writes no digest. A rule that wants a digest then refuses the tags that only such a policy covers, and a block does not see their digests.',
    hadNoTrials &&
      mayHave(isOnTrial) &&
      'The webhooks of a policy without Deny fail open from the next sync on.',
    isBefore('0.9') &&
      mayHave(isDefaultDeny) &&
      "An attestation counts for default deny only if its policy's annotation countersign.dev/signer lists it.",
    isBefore('0.10') &&
      'An exception loads only if it stays in its namespace, or if exceptions.central or exceptions.clusterWide allows more.',
    mayHaveSkipped('validatingPolicies', isValidatingKind) &&
      'ignoreOtherKinds skips no ValidatingPolicy, so those in the policy folder start to be enforced.',
    mayHaveSkipped('mutatingPolicies', isMutatingKind) &&
      'ignoreOtherKinds skips no MutatingPolicy, so those in the policy folder start to be applied.',
    hadStrictOrder &&
      'A webhook that names a missing policy gets all deployed policies evaluated, instead of a denial.',
    (hasOtherHashes || hadStrictOrder) &&
      'The webhooks may change: sync after this deployment, and not before it.',
    hasOtherHashes &&
      config.clusters.some(({ replacements }) => replacements) &&
      'The verified list needs new entries, so do not upgrade during an outage.',
  ].filter((change) => typeof change === 'string')
}
