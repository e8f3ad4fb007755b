import { ruleMismatch } from '../../admission/rule.ts'
import { POD_CREATION } from '../../policy/match.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isValidatingKind,
  type ResourceRule,
} from '../../policy/types.ts'

/** One entry of `resources` in a rule of a ValidatingPolicy. */
export interface ResourceNeed {
  policy: CompiledPolicy
  /** The rule, with this entry as its only resource. */
  rule: ResourceRule
  /** A plural name, or `*`. */
  resource: string
}

/** The stored resources that ValidatingPolicies match for one of these operations. */
export function listNeeds(
  policies: readonly CompiledPolicy[],
  operations: readonly string[] = ['CREATE'],
): ResourceNeed[] {
  return policies.flatMap((policy) =>
    (isValidatingKind(policy.kind) ? policy.matchConstraints.resourceRules : [])
      .filter((rule) => rule.operations.some((each) => each === '*' || operations.includes(each)))
      .flatMap((rule) =>
        rule.resources.flatMap((entry) => {
          const [resource = '', subresource = '*'] = entry.split('/')
          if (subresource !== '*') return []
          return [{ policy, rule: { ...rule, resources: [resource] }, resource }]
        }),
      ),
  )
}

/** The subresources of the core group whose requests do not carry the uid of their parent. */
const WITHOUT_UID = [
  ['pods', 'CONNECT', ['attach', 'exec', 'portforward', 'proxy']],
  ['pods', 'CREATE', ['binding', 'eviction']],
  ['services', 'CONNECT', ['proxy']],
  ['nodes', 'CONNECT', ['proxy']],
  ['serviceaccounts', 'CREATE', ['token']],
] as const

/** The parents whose uid the event sink has to look up, because policies match such a subresource. */
export function listParentNeeds(policies: readonly CompiledPolicy[]): ResourceNeed[] {
  return policies.flatMap((policy) =>
    (isImagePolicy(policy) ? [] : policy.matchConstraints.resourceRules).flatMap((rule) =>
      WITHOUT_UID.flatMap(([resource, operation, subresources]) => {
        const request = { ...POD_CREATION, resource, operation, isNamespaced: resource !== 'nodes' }
        const isMatched = subresources.some(
          (subresource) => ruleMismatch(rule, { ...request, subresource }) === undefined,
        )
        const own = { ...rule, apiGroups: [''], resources: [resource] }
        return isMatched ? [{ policy, rule: own, resource }] : []
      }),
    ),
  )
}

/** A wildcard over the core group or all groups would read the whole cluster, Secrets included. */
export function isTooWide({ rule, resource }: ResourceNeed): boolean {
  return resource === '*' && rule.apiGroups.some((group) => group === '' || group === '*')
}

/** True if the rule matches the creation of Pods. */
export function needsPods({ rule }: ResourceNeed): boolean {
  return ruleMismatch(rule, POD_CREATION) === undefined
}
