/** What `clusters add` and `clusters remove` say. Their plans and errors are sentences in JSON too. */
export const CLUSTERS_SAYS = {
  needsYes: 'confirm with --yes',
  nothingChanged: 'nothing was changed',
  sameCluster: (contexts: string) => `the same cluster as ${contexts}`,
  covers: (namespace: string) => `the webhooks cover namespace ${namespace}`,
  /** Matches the verb and the namespace of another admission controller. */
  otherControllers: /\w+ namespace \S+(?=, whose webhook)/g,
  coverController: (namespace: string) => `cover namespace ${namespace}`,
  excludeController: (namespace: string) => `exclude namespace ${namespace}`,
  noNames: 'name the clusters, or give --all',
  noContext: (name: string) => `the kubeconfig has no context ${name}`,
  invalidName: 'expected lower-case letters',
  knownAs: (name: string) => `the cluster that the config has as ${name}`,
  nameTaken: (name: string, context: string) =>
    `the config has cluster ${name} with context ${context}`,
  needsNamespaces: 'give --pull-secret-namespaces',
  needsSecondFactor: 'needs a second factor',
  noNamespace: (name: string) => `namespace ${name} does not exist`,
  noCluster: (name: string) => `has no cluster ${name}`,
  notOurs: 'was not made by Countersign',
  earlierLibrary: 'the cluster has GP-11 of an earlier release',
  createsList: 'create ClusterRoleBinding countersign-verified',
  tagsDoNotComeBack: 'under pin: pods, a workload that names a tag',
  restoreList: /to restore it, run `countersign (.*)`/,
  tooOldForMap: 'does not serve MutatingAdmissionPolicy v1',
  oneList: 'a cluster can hold only one',
  /** Matches the first word of the next step. */
  next: /^Next: (\w+)/m,
  managedByFlux: 'Flux manages',
  hasImageReviews: 'image review',
  configOnly: 'add --config-only',
  /** Matches the arguments of kubectl. */
  libraryStays: /to delete the bindings, run `kubectl (.*)`/,
  blocksPods: 'they block its Pods',
}
