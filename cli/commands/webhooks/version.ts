import { CommandError } from '#cli/common/errors.ts'
import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'
import type { AdmissionError } from '#shared/errors.ts'

/** First version with manifest-based admission, and the first that has it without a feature gate. */
const STATIC_MINOR = 36
const STATIC_DEFAULT_MINOR = 37

/** Parses the Kubernetes minor version, capped at the newest known. Throws `CommandError`. */
export function minorOf(version: string | undefined): number | undefined {
  if (version === undefined) return undefined
  const minor = writtenMinor(version)
  if (Number.isNaN(minor)) throw refusal(`Kubernetes ${version}: expected a version such as 1.31`)
  if (minor < OLDEST_MINOR) {
    throw refusal(
      `Kubernetes ${version}: what its API server takes is known from 1.${OLDEST_MINOR} on`,
    )
  }
  return Math.min(minor, NEWEST_MINOR)
}

/** Takes `1.31`, and `v1.31.2-eks-1` as `kubectl version` prints it. NaN for anything else. */
function writtenMinor(version: string): number {
  return Number(/^v?1\.(\d{1,2})(\.\d+)?([-+][\w.+-]*)?$/.exec(version)?.[1])
}

/** Says so if `minorOf` caps this version. */
export function versionNotes(version = ''): string[] {
  return writtenMinor(version) > NEWEST_MINOR
    ? [`Kubernetes ${version} is taken for 1.${NEWEST_MINOR}, the newest that is known`]
    : []
}

/**
 * Notes on manifest-based admission in this version. Throws `CommandError` if the API server
 * could not load the files.
 */
export function staticNotes(
  { service }: { service?: string },
  minor: number | undefined,
): string[] {
  if (service !== undefined) {
    throw refusal('manifest-based admission calls URLs only: leave --service out')
  }
  if (minor === undefined) {
    return [
      `manifest-based admission takes Kubernetes 1.${STATIC_MINOR} or newer; say which one the cluster has (clusters[].kubernetes or --kubernetes)`,
    ]
  }
  if (minor < STATIC_MINOR) {
    throw refusal(
      `manifest-based admission takes Kubernetes 1.${STATIC_MINOR} or newer, and the cluster has 1.${minor}: its API server would not start with these files; use --flavour url`,
    )
  }
  return minor < STATIC_DEFAULT_MINOR
    ? [
        `Kubernetes 1.${minor} reads manifests with the feature gate ManifestBasedAdmissionControlConfig alone`,
      ]
    : []
}

function refusal(message: string): AdmissionError {
  return new CommandError(message)
}
