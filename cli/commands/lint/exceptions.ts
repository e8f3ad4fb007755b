import { toDiagnostic } from '#cli/config/policy-files.ts'
import type { TextFile } from '#cli/files/read.ts'
import type { Config } from '#shared/deployment/config.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { isExpired, skipsPolicy } from '#shared/policy/exemption.ts'
import type { LoadedPolicies } from '#shared/policy/types.ts'
import type { Finding } from './finding.ts'
import { createLocator } from './mistakes/locate.ts'

/** Finds the exceptions that admit more than their namespace and their images tell a reviewer. */
export function findExceptionNotes(loaded: LoadedPolicies, files: readonly TextFile[]): Finding[] {
  return [
    ...(loaded.wideExceptions ?? []).flatMap(({ note }) => (note ? toDiagnostic(note) : [])),
    ...findWithoutImages(loaded, files),
  ]
}

/** These are notes, because a break-glass exception has to be like that. */
function findWithoutImages({ policies }: LoadedPolicies, files: readonly TextFile[]): Finding[] {
  const locate = createLocator(files)
  return policies
    .filter((policy) => policy.autogen === undefined && isDefaultDeny(policy))
    .flatMap((policy) =>
      policy.exceptions
        .filter((each) => skipsPolicy(each) && !isExpired(each, Date.now()))
        .flatMap((exception) =>
          locate(exception, {
            at: { path: [] },
            message: `exception ${exception.name} has no images, so the default-deny policy ${policy.name} passes any image wherever the exception applies`,
            fix: 'Unless you mean that, list its images in spec.images',
          }),
        ),
    )
}

/**
 * Finds the exceptions that `exceptions.clusterWide` names without need. These are notes, because
 * an entry may have to be merged before its exception.
 */
export function findNeedlessEntries(
  file: string,
  { exceptions }: Config,
  { wideExceptions = [] }: LoadedPolicies,
): Finding[] {
  return (exceptions?.clusterWide ?? [])
    .filter((entry) => entry.includes('/') && !wideExceptions.some(({ key }) => key === entry))
    .map((entry) => ({
      path: file,
      message: `exceptions.clusterWide lists ${entry}, but no such exception needs that`,
      fix: 'Remove the entry, or a later exception of that name can apply everywhere without a change of the config',
    }))
}
