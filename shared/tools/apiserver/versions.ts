import type { ClusterState } from './context.ts'

/**
 * The oldest version that Kubernetes supports. Without a stated version, requests get its answer,
 * and are undecided if it admits what a later one, up to `NEWEST_MINOR`, may deny.
 */
export const ASSUMED_MINOR = 35

/** The last minor version whose source the model has been compared with. */
export const NEWEST_MINOR = 37

const LATER_MINORS = Array.from(
  { length: NEWEST_MINOR - ASSUMED_MINOR },
  (_, index) => ASSUMED_MINOR + 1 + index,
)

export const STATE_VERSION = "state the cluster's version with --kubernetes"

export type ClusterVersion = Pick<ClusterState, 'minor' | 'isVersionAssumed'>

/** The `minor` with which another chain is loaded for the same cluster. */
export function getStatedMinor({ minor, isVersionAssumed }: ClusterVersion): number | undefined {
  return isVersionAssumed ? undefined : minor
}

/** The newest version that the cluster may have. */
export function getNewestMinor({ minor, isVersionAssumed }: ClusterVersion): number {
  return isVersionAssumed ? NEWEST_MINOR : minor
}

/** The first version after the assumed one for which `holds` does. A stated version has none. */
export function findLaterMinor(
  { isVersionAssumed }: ClusterVersion,
  holds: (minor: number) => boolean,
): number | undefined {
  return isVersionAssumed ? LATER_MINORS.find(holds) : undefined
}

/** Adds to the message of a failure that only the assumed version causes it, if that is so. */
export function withVersionAdvice(
  message: string,
  version: ClusterVersion,
  isAllowedAt: (minor: number) => boolean,
): string {
  const since = findLaterMinor(version, isAllowedAt)
  return since === undefined
    ? message
    : `${message}; Kubernetes 1.${version.minor} is assumed, and 1.${since} allows this: ${STATE_VERSION}`
}

/** Explains why an object that the assumed version admits is undecided. */
export function describeDeniedFrom(minor: number, cause: string): string {
  return `from Kubernetes 1.${minor} on, the API server denies this (${cause}); ${STATE_VERSION}`
}
