/** What `scan` says in its notices, and about what it could not render. */
export const SCAN_SAYS = {
  needsValues: (chart: string) => `add --values ${chart}=FILE`,
  withoutValues: (chart: string, file: string) => `${chart} is rendered without ${file}`,
  notServed: (version: string) => `does not serve ${version}`,
  asksCluster: (file: string) => `${file} depends on the cluster`,
  renderedBy: (name: string) => `it is rendered by the kustomization ${name}`,
  noLongerHas: 'no longer has',
  notPlain: 'not a plain file',
  loadsSchema: 'which helm would load',
  tooLarge: 'larger than 100 MiB',
  losesLabels: 'loses the labels',
  annotationsSize: /annotations to (\d+) bytes/,
}

/** The notes of `migrate --validate` on where a policy denies more than Kyverno. */
export const MIGRATE_SAYS = {
  stricter: 'the policy is stricter than Kyverno',
  notWildcards: "* and ? in the object's value are not wildcards",
  anyWildcard: 'every value with * or ? counts as a match',
  asText: 'because the values are compared as text',
  rbacWildcards: 'only the wildcards of RBAC',
  deniesList: (field: string) => `the policy denies a list in ${field}, because no`,
  otherTypes: 'they have types other than these',
}
