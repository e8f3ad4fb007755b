import { type Lookup, listLookups } from '../../../policy/analysis/lookups.ts'
import { outsideNeeds } from '../../../policy/outside.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { isBuiltInGroup } from '../../../schema/built-in.ts'
import { grouped } from '../../grouped.ts'
import { toPlural } from '../../plural.ts'
import { OWN_NAMESPACE, type Rights, type Rule } from './account.ts'

const GET_NAMESPACES: Rule = { apiGroups: [''], resources: ['namespaces'], verbs: ['get'] }

/**
 * The name of a plain resource. A policy cannot read a wildcard or a subresource, so neither is
 * granted.
 */
const RESOURCE = /^[a-z0-9-]+$/

/** The rights to read what these policies name, and no more. */
export function getApiRights(policies: readonly CompiledPolicy[]): Rights {
  const notes = new Set<string>()
  const needs = policies.flatMap((policy) =>
    listLookups(policy).flatMap((lookup) => {
      const rule = toRule(lookup)
      if (typeof rule !== 'string') return [{ namespace: lookup.namespace || undefined, rule }]
      notes.add(`policy ${policyKey(policy)}: ${lookup.path} ${rule}`)
      return []
    }),
  )
  const readsNamespaces = policies
    .flatMap(outsideNeeds)
    .some(({ of, what }) => of !== 'http' && what !== 'resource.*')
  if (readsNamespaces) needs.unshift({ namespace: undefined, rule: GET_NAMESPACES })
  needs.push(...getDefinitionRules(policies).map((rule) => ({ namespace: undefined, rule })))
  if (needs.length === 0 && notes.size === 0)
    notes.add('no policy reads from the cluster, so this login gets no permissions')
  const byNamespace = grouped(needs, ({ namespace }) => namespace)
  const getRules = (namespace: string | undefined) => {
    const rules = (byNamespace.get(namespace) ?? []).map(({ rule }) => rule)
    return [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()]
  }
  const namespaces = [...byNamespace.keys()].filter((each) => each !== undefined)
  return {
    grants: [
      // The role is written even without rules, so that applying it removes earlier rules.
      { rules: getRules(undefined) },
      ...namespaces.map((namespace) => ({ namespace, rules: getRules(namespace) })),
    ],
    notes: [...notes],
  }
}

/**
 * An ApplyConfiguration mutation needs the CRD to merge the lists of a custom resource. A wildcard
 * may need any CRD.
 */
function getDefinitionRules(policies: readonly CompiledPolicy[]): Rule[] {
  const names = policies
    .filter(({ mutations }) =>
      mutations?.some(({ patchType }) => patchType === 'ApplyConfiguration'),
    )
    .flatMap(({ matchConstraints }) => matchConstraints.resourceRules)
    .flatMap(({ apiGroups, resources }) =>
      apiGroups
        .filter((group) => !isBuiltInGroup(group))
        .flatMap((group) => resources.map((each) => `${each.split('/')[0]}.${group}`)),
    )
  if (names.length === 0) return []
  const rule = {
    apiGroups: ['apiextensions.k8s.io'],
    resources: ['customresourcedefinitions'],
    verbs: ['get'],
  }
  const resourceNames = [...new Set(names)].sort()
  return [names.some((name) => name.includes('*')) ? rule : { ...rule, resourceNames }]
}

/** The rule that a lookup needs, or why it gets none. */
function toRule({
  verb,
  apiVersion,
  resource: named,
  kind,
  namespace,
  name,
}: Lookup): Rule | string {
  const resource = named ?? (kind === 'Endpoints' ? 'endpoints' : kind && toPlural(kind))
  const group = apiVersion?.split('/').at(-2) ?? ''
  if (apiVersion === undefined || !RESOURCE.test(resource ?? '') || group === '*')
    return 'does not name the resource that it reads, so no permission is granted: name it in the expression, or grant it yourself'
  const mayReadTokens =
    group === '' &&
    resource === 'secrets' &&
    (!namespace || namespace === OWN_NAMESPACE) &&
    (!name || name.endsWith('-token'))
  if (mayReadTokens)
    return `reads Secrets in ${namespace ? OWN_NAMESPACE : 'any namespace'}, so no permission is granted: it would reveal the tokens of the other logins. Grant it yourself, with a Role in each namespace`
  return {
    apiGroups: [group],
    resources: [resource ?? ''],
    verbs: [verb],
    ...(name && { resourceNames: [name] }),
  }
}
