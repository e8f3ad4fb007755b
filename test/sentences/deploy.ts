/** What `deploy` says. It has no JSON output. */
export const DEPLOY_SAYS = {
  checked: 'Checked the new version',
  tried: (keys: number, secrets: number, registries: number, pods: string) =>
    `${keys} keys?, ${secrets} stored secrets?, ${registries} registr(y|ies), and ${pods} running Pods`,
  denies: (policy: string) => `policy ${policy} denies`,
  moreWorkloads: (count: string) => ` and ${count} more workloads`,
  lostInOutage: 'would no longer come back in an outage',
  serving: 'Serving now:',
  hasTraffic: 'Deployed with all traffic:',
  servingNew: 'Serving now: the new version',
  servingPrevious: 'Serving now: the previous version',
  nothingDeployed: 'Nothing was deployed',
  deployed: 'Deployed',
  stayValid: 'stay valid until a deployment succeeds:',
  wouldBringBack: 'would bring back',
  failsToo: 'now fails too',
  token: (cluster: string) => `a token of cluster ${cluster}`,
  signer: (attestor: string, policy: string) => `attestor ${attestor} in policy ${policy}`,
  bundleKey: 'the key of policy bundles',
}

/** What `deploy` and `chart-values` say about the chart. */
export const HELM_SAYS = {
  checkingInPod: 'checking the new version in Pod',
  trafficFirst: 'gets traffic before it is checked',
  deployedRevision: 'deployed revision',
  untrustedCertificate: 'the webhooks would not trust the new certificate',
  otherPort: (from: number, to: number) => `from port ${from} to ${to}`,
  otherRevision: 'was not created by this deployment',
  locked: 'another deployment is upgrading',
  serverFails: 'the server fails:',
  cannotStart: 'cannot start:',
  previous: (key: string) => `the previous ${key}`,
  unchecked: 'Helm, Argo CD and Flux do not check',
}

/** Why `serve` does not start. */
export const SERVE_SAYS = {
  notStarted: 'not started',
  portInUse: (port: string | number, flag: string) =>
    new RegExp(`^countersign serve: .*${port}.* in use.*${flag}.*\n$`),
}
