const TWO_LOOPS = 'Kubescape names nothing in the loops of an expression that has two'
const COMPUTED_LIST = 'Kubescape does not follow filter() or literals in a list'

const hardening = (spec: string) =>
  ['capabilities.drop', 'seLinuxOptions', 'seccompProfile']
    .map((field) => `${spec}.containers[0].securityContext.${field}`)
    .join(' ')

/** By case: what we name instead, or for a library case in addition, and why. */
export const FIELD_DEVIATIONS: Readonly<Record<string, [answer: string, reason: string]>> = {
  'C-0055#0': [hardening('spec'), TWO_LOOPS],
  'C-0055#7': [hardening('spec.template.spec'), TWO_LOOPS],
  'C-0077#2': ['metadata.labels', TWO_LOOPS],
  'C-0077#4': ['metadata.labels', TWO_LOOPS],
  'element-inner-list-review': [
    '-spec.containers[0].ports[0].hostPort',
    'inner loops are followed too',
  ],
  'concat-with-filter': ['spec.containers[0].securityContext', COMPUTED_LIST],
  'concat-with-literal': ['spec.containers[0].securityContext', COMPUTED_LIST],
  'bare-exists': ['spec.containers', 'the list that lacks an item is named'],
  'non-literal-comparison': ['spec.replicas=2', 'a parameter leaves no more choice than a literal'],
  'apiversion-dispatch': ['spec.hostNetwork=false', 'the case counts groups and records no path'],
  'non-scope-ternary-keeps-all': ['spec.shallow.flag=false', 'only the branch that is taken fails'],
  'group-without-base': ['spec.pod.hostNetwork', 'the condition tells which branch is meant'],
}
