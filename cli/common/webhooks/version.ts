import { badInput } from '#cli/common/errors.ts'
import { FIRST_STATIC_MINOR } from '#shared/tools/fleet/inspect/static-webhooks.ts'

/** The first version that has manifest-based admission without a feature gate. */
const STATIC_DEFAULT_MINOR = 37

/**
 * Notes on manifest-based admission in this version. Throws `CommandError` if the API server
 * could not load the files.
 */
export function getStaticNotes(
  { service }: { service?: string },
  minor: number | undefined,
): string[] {
  if (service !== undefined) {
    throw badInput('manifest-based admission supports only URLs: remove --service')
  }
  if (minor === undefined) {
    return [
      `manifest-based admission requires Kubernetes 1.${FIRST_STATIC_MINOR} or newer; set the version of the cluster (clusters[].kubernetes or --kubernetes)`,
    ]
  }
  if (minor < FIRST_STATIC_MINOR) {
    throw badInput(
      `manifest-based admission requires Kubernetes 1.${FIRST_STATIC_MINOR} or newer, and the cluster has 1.${minor}: its API server would not start with these files; use --flavour url`,
    )
  }
  return minor < STATIC_DEFAULT_MINOR
    ? [
        `Kubernetes 1.${minor} reads these manifests only if the feature gate ManifestBasedAdmissionControlConfig is enabled`,
      ]
    : []
}
