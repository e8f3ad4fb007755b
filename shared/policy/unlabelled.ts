import type { ResourceRule } from './types.ts'

/** The subresources of CONNECT requests. Their objects are options, which have no metadata. */
const CONNECTED = ['attach', 'exec', 'portforward', 'proxy']

/** Subresources whose object is of another kind than their parent, and lacks the parent's labels. */
const OTHER_KINDS = ['binding', 'eviction', 'scale', 'token']

/** Subresources that are sent with their parent as the object. The resource itself is ''. */
const SAME_KIND = ['', 'approval', 'dynamic', 'ephemeralcontainers', 'finalize', 'resize', 'status']

/** Resources that are requests, and are never stored or labelled, by API group. */
const NOT_STORED = new Map([
  ['', ['bindings']],
  ['authentication.k8s.io', ['selfsubjectreviews', 'tokenreviews']],
  [
    'authorization.k8s.io',
    [
      'localsubjectaccessreviews',
      'selfsubjectaccessreviews',
      'selfsubjectrulesreviews',
      'subjectaccessreviews',
    ],
  ],
])

/** From this minor version of Kubernetes on, no webhook gets the requests for which `isReview` holds. */
export const UNSENT_REVIEWS_MINOR = 37

/** True for the token and access reviews, by which components authenticate and authorize their callers. */
export function isReview({ group, resource }: { group: string; resource: string }): boolean {
  return group !== '' && (NOT_STORED.get(group)?.includes(resource) ?? false)
}

/**
 * Divides a rule into the requests that an object selector can select, and those whose objects have
 * no labels to select by. A wildcard gives up only CONNECT: it also stands for the requests of the
 * scheduler and the kubelets, which a selector may be all that keeps from the policy.
 */
export function splitByLabels<Rule extends ResourceRule>(
  rule: Rule,
): { labelled: Rule[]; unlabelled: Rule[] } {
  const { operations, resources } = rule
  const named = resources.filter((entry) => hasNoLabels(rule, entry))
  const others = resources.filter((entry) => !named.includes(entry))
  const connects = operations.includes('CONNECT') || operations.includes('*')
  const connected = others.filter((entry) => connects && !SAME_KIND.includes(getSubresource(entry)))
  if (named.length + connected.length === 0) return { labelled: [rule], unlabelled: [] }
  const toRules = (operations: string[], resources: string[]) =>
    operations.length > 0 && resources.length > 0 ? [{ ...rule, operations, resources }] : []
  return {
    labelled: toRules(
      operations.filter((each) => each !== 'CONNECT'),
      others,
    ),
    unlabelled: [...toRules(operations, named), ...toRules(['CONNECT'], connected)],
  }
}

/** True if the objects of this entry of a rule lack the labels of what the request is about. */
export function hasNoLabels({ apiGroups }: ResourceRule, entry: string): boolean {
  return (
    [...CONNECTED, ...OTHER_KINDS].includes(getSubresource(entry)) ||
    [...NOT_STORED].some(
      ([group, resources]) =>
        resources.includes(entry) && (apiGroups.includes(group) || apiGroups.includes('*')),
    )
  )
}

function getSubresource(entry: string): string {
  return entry.split('/')[1] ?? ''
}
