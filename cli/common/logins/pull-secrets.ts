import type { ClusterConfig } from '#shared/deployment/config.ts'

/** A note for each cluster whose functions have logins that a command lacks. */
export function describeUnreadPullSecrets(clusters: readonly ClusterConfig[]): string[] {
  return clusters
    .filter(({ pullSecrets }) => pullSecrets)
    .map(
      ({ name }) =>
        `the pull secrets of cluster ${name} are read only at admission: an image that needs one cannot be verified here without a login of your own`,
    )
}
