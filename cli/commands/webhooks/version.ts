import { CommandError } from '#cli/common/errors.ts'
import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'
import type { AdmissionError } from '#shared/errors.ts'

/** First version with manifest-based admission, and the first that has it without a feature gate. */
const STATIC_MINOR = 36
const STATIC_DEFAULT_MINOR = 37

/** Parses the Kubernetes minor version, capped at the newest known. Throws `CommandError`. */
export function parseMinor(version: string | undefined): number | undefined {
  if (version === undefined) return undefined
  const minor = writtenMinor(version)
  if (Number.isNaN(minor)) throw refusal(`Kubernetes ${version}: expected a version such as 1.31`)
  if (minor < OLDEST_MINOR) {
    throw refusal(
      `Kubernetes ${version} is not supported: the oldest supported version is 1.${OLDEST_MINOR}`,
    )
  }
  return Math.min(minor, NEWEST_MINOR)
}

/** Takes `1.31`, and `v1.31.2-eks-1` as `kubectl version` prints it. NaN for anything else. */
function writtenMinor(version: string): number {
  return Number(/^v?1\.(\d{1,2})(\.\d+)?([-+][\w.+-]*)?$/.exec(version)?.[1])
}

/** Returns a note if the version is newer than the newest known one. */
export function getVersionNotes(version = ''): string[] {
  return writtenMinor(version) > NEWEST_MINOR
    ? [`Kubernetes ${version} is treated as 1.${NEWEST_MINOR}, the newest known version`]
    : []
}

/**
 * Notes on manifest-based admission in this version. Throws `CommandError` if the API server
 * could not load the files.
 */
export function getStaticNotes(
  { service }: { service?: string },
  minor: number | undefined,
): string[] {
  if (service !== undefined) {
    throw refusal('manifest-based admission supports only URLs: remove --service')
  }
  if (minor === undefined) {
    return [
      `manifest-based admission requires Kubernetes 1.${STATIC_MINOR} or newer; set the version of the cluster (clusters[].kubernetes or --kubernetes)`,
    ]
  }
  if (minor < STATIC_MINOR) {
    throw refusal(
      `manifest-based admission requires Kubernetes 1.${STATIC_MINOR} or newer, and the cluster has 1.${minor}: its API server would not start with these files; use --flavour url`,
    )
  }
  return minor < STATIC_DEFAULT_MINOR
    ? [
        `Kubernetes 1.${minor} reads these manifests only if the feature gate ManifestBasedAdmissionControlConfig is enabled`,
      ]
    : []
}

function refusal(message: string): AdmissionError {
  return new CommandError(message)
}
