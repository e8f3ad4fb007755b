/** What `sync`, `doctor` and `tokens revoke` say about a cluster's tokens. */
export const TOKEN_SAYS = {
  needed: /no webhooks.*--token-file/,
  appliedIsRevoked: /the applied token is revoked/,
  webhooksAreRevoked: (cluster: string) => new RegExp(`webhooks of ${cluster} is revoked`),
  givenIsOlder: /the given token counts as the older one/,
  savedIsOutdated: (cluster: string) => new RegExp(`${cluster}\\.token is outdated`),
  savedIsOlder: (cluster: string) =>
    new RegExp(
      `${cluster}\\.token is outdated and not used, because the cluster has a newer token`,
    ),
  savedIsRevoked: (cluster: string) =>
    new RegExp(
      `${cluster}\\.token is outdated and not used, because the hash of its token is not in the config`,
    ),
  savedIsNotDeployed: (cluster: string) => new RegExp(`${cluster}\\.token.* another config`),
  usingSaved: /using /,
  webhooksUnread: /could not be read/,
  noWebhooks: /has no Countersign webhook/,
  inApiServerFile: /in a file of the API server/,
}
