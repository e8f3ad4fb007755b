/** What a sync says, where no code or JSON member tells the causes apart. */
export const SYNC_SAYS = {
  otherCluster: (name: string) => `belongs to cluster ${name}, so the kubeconfig context points at`,
  otherWebhooks: (name: string) => `belong to cluster ${name}`,
  notOurs: /was not made by Countersign/,
  otherSync: 'perhaps by another sync',
  keepChoice: (key: string, value: string) => `set the cluster's webhooks.${key} to ${value}`,
  locksOut: (policy: string) => new RegExp(`${policy} .*lock the cluster out`),
  staysUnpinned: (webhook: string, of: string) => `would stay unpinned: ${webhook} of ${of}`,
  listMissing: 'countersign-verified is missing',
  olderBundle: (running: number) => `run bundle ${running}`,
  newerVersion: (running: string) => `${running}, which is newer than the controller's`,
}

/** What came of the dry-run Pod, or of the direct call of the functions. */
export const DRY_RUN_SAYS = {
  notAnswered: /admitted without an answer/,
  notSent: /not tested: they cover none of the namespaces/,
  callFailed: /a dry-run Pod .* failed calling webhook/,
  refusedEarlier: (webhooks: string, refusal: string) =>
    new RegExp(`^the ${webhooks} .* before it reached the functions.*${refusal}.*was rolled back`),
  letItPass: (refusal: string) =>
    new RegExp(`${refusal}.*pass in one namespace that Countersign's webhooks cover`),
  letItPassInDefault: /pass in one namespace .* such as default/,
  validatingUnanswered: /^the ValidatingPolicy webhooks gave no answer.*was rolled back/,
  notServed: (route: string) => `${route} is not served \\(HTTP 404\\)`,
  validateDown: /the validate function .* does not answer/,
  deployThis: 'deploy this config',
  enforcing: /the functions have mode: enforce/,
  throttled: /throttles calls \(HTTP 429\).*reserved concurrency/,
  throttledAtAll: /throttles calls/,
  forbidden: /forbids the call .*\(HTTP 403\).*firewall/,
  caNotTrusted: /not trusted.*name that CA's file in webhooks\.caFile/,
  caUnknownToCluster: /unknown authority.*webhooks\.caFile/,
}

/** What `sync` and `status` say about a managed Kubernetes. */
export const PLATFORM_SAYS = {
  openShiftNotNamed:
    "the cluster runs on OpenShift, but its config names no platform: set the cluster's platform to openshift, which takes the platform's own namespaces out of the webhooks",
  autopilotNamedGke: 'the cluster runs on GKE Autopilot, but its config names platform gke',
  stopsCovering: (names: string) => `the change stops covering these namespaces: ${names}`,
  strayLabel: (names: string) =>
    new RegExp(`are not among the platform's known namespaces: ${names}$`),
  unpinned: (names: string) => new RegExp(`without being pinned: ${names}$`),
  rejectsNodes: (policy: string) =>
    new RegExp(`^policy ${policy} .*rejects webhooks whose rules match nodes`),
  stopPinning: 'set validationConfigurations.mutateDigest: false',
}
