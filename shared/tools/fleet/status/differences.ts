import type { FunctionReport } from '../../../admission/dry-run/report.ts'
import { getPinScope } from '../../../engine/types.ts'
import { ENDS_SOON_MS } from '../../../limits/exceptions.ts'
import { describeFiles, differsIn } from '../inspect/functions/compare.ts'
import { type CodeVersion, formatVersion, isTooOld } from '../inspect/functions/version.ts'
import { DEPLOY, fail, note, type Problem, PUBLISH } from '../inspect/problems.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'

const SAME_CODE =
  'deploy this build of Countersign (a server needs a new image), or run status with the build that is deployed'
const DEV_SETTINGS =
  'run `countersign dev` with these files, or deploy them if they have policyBundle, clusters[].events or clusters[].pullSecrets, which dev leaves out'

/**
 * The problems of the functions' version, build and settings, and of a policy bundle that expires
 * soon. The dry run has already returned those of the policy set and the mode.
 */
export function listSettingsProblems(
  reports: readonly FunctionReport[],
  subject: DeployedCluster & CodeVersion & { now: number },
): Problem[] {
  if (reports.some(isTooOld)) return []
  const files = describeFiles(subject)
  const builds = reports.filter((each) => differsIn(each, files, 'build')).map(formatVersion)
  // Hashes of settings can be compared only within one version.
  const comparable = reports.filter((each) => !differsIn(each, files, 'version'))
  const [expires] = reports.flatMap((each) => each.expires ?? []).sort()
  const isDev = reports.some(({ dev }) => dev !== undefined)
  return [
    isDev &&
      note(
        'other-config',
        'the functions are `countersign dev`, which accepts an extra token and seals with a temporary key',
        'deploy these files before you rely on this cluster, because dev is not for production',
      ),
    // Another build protects the cluster all the same, but it may lack a fix that this one has.
    builds.length > 0 &&
      note(
        'other-build',
        `the functions are build ${[...new Set(builds)].join(' and ')} of Countersign, and this command is ${formatVersion(subject)}`,
        SAME_CODE,
      ),
    comparable.some((each) => differsIn(each, files, 'settings')) &&
      fail(
        'other-config',
        'the functions were deployed with settings that differ from those in your files, such as tokens, cidrs, pin or registries',
        isDev ? DEV_SETTINGS : DEPLOY,
      ),
    comparable.length < reports.length &&
      note(
        'other-config',
        `the functions do not run version ${subject.version}, so only their policies and mode were compared with the files`,
        SAME_CODE,
      ),
    noteOldTags(comparable, subject),
    expires !== undefined &&
      Date.parse(expires) - subject.now <= ENDS_SOON_MS &&
      note('bundle-ends', `the policy bundle expires at ${expires}`, PUBLISH),
  ].filter((problem) => problem !== false)
}

/**
 * Notes if `replacements` differs between the files and the functions. The settings hash omits it,
 * because the verified list works without a redeployment. Only the pinning of a workload's old tags
 * needs one, and that changes no verdict.
 */
function noteOldTags(
  reports: readonly FunctionReport[],
  { cluster }: DeployedCluster,
): Problem | false {
  const isSet = cluster.replacements !== undefined
  const differs = ({ phase, replacements }: FunctionReport) =>
    phase === 'mutate' && (replacements !== undefined) !== isSet
  if (getPinScope(cluster) === 'nothing' || !reports.some(differs)) return false
  const message = isSet
    ? 'the functions were deployed without clusters[].replacements, so a pinned workload keeps its old tags when its template changes'
    : 'the deployed config still has clusters[].replacements, so the functions pin the old tags of a pinned workload when its template changes'
  return note('other-config', message, DEPLOY)
}
