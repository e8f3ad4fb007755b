import { NEWEST_MINOR, OLDEST_MINOR } from '../../cel/compile/profiles.ts'
import { AdmissionError } from '../../errors.ts'

/** Parses the Kubernetes minor version, capped at the newest known. Throws `COMMAND_FAILED`. */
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

function refusal(message: string): AdmissionError {
  return new AdmissionError('COMMAND_FAILED', message)
}
