import { WORKLOADS } from '#shared/admission/workloads.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { ADMIN as TESTER } from '#shared/tools/test-user.ts'
import { or } from '../expression.ts'
import { type Origin, toText } from '../notes.ts'
import {
  ALWAYS,
  allOf,
  anyOf,
  entryTerm,
  isValidSelector,
  kindTerm,
  NEVER,
  namespaceTerm,
  negated,
  opaque,
  operationTerm,
  type RequestTerm,
  type SourceSelector,
  selectorTerm,
} from '../terms.ts'
import { createMatchingText, fits, fitsCel, hasWildcard } from '../wildcards.ts'
import { WORKLOAD_KINDS } from '../workloads.ts'
import type { KyvernoFilter, KyvernoMatch, KyvernoRule } from './shapes.ts'

/** The requests that a rule is about. */
export interface RuleScope {
  kinds: string[]
  namespaceSelector?: SourceSelector
  match: RequestTerm
  exclude: RequestTerm
  metadata: MetadataPlace
}

/**
 * Whose metadata a rule's variables read. Autogen turns them to a controller's Pod template, and a
 * controller that is also named can be read both ways.
 */
export type MetadataPlace = 'object' | 'template' | 'both'

export const AUTOGEN = 'pod-policies.kyverno.io/autogen-controllers'

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : []
}

/** Every `resources` in the `match` and the `exclude` of the rules. */
export function listDescriptions(rules: readonly unknown[]): unknown[] {
  return rules
    .flatMap((rule) => [valueAt(rule, 'match'), valueAt(rule, 'exclude')])
    .flatMap((match) => [match, ...listOf(valueAt(match, 'any')), ...listOf(valueAt(match, 'all'))])
    .map((filter) => valueAt(filter, 'resources'))
}

/** Lists the controllers that Kyverno's autogen covers. Any rule can turn autogen off. */
export function autogenKinds(policy: unknown, rules: readonly unknown[]): string[] {
  const isAboutOneObject = listDescriptions(rules).some((each) => {
    const kinds = listOf(valueAt(each, 'kinds'))
    const isMixed = kinds.length > 1 && kinds.some((kind) => /(^|\/)Pod$/.test(toText(kind)))
    const isNamed = textAt(each, 'name') !== undefined || listOf(valueAt(each, 'names')).length > 0
    return isMixed || isNamed || valueAt(each, 'selector') || valueAt(each, 'annotations')
  })
  if (isAboutOneObject) return []
  const requested = textAt(policy, 'metadata', 'annotations', AUTOGEN) ?? 'all'
  const names = requested.split(',').map((name) => name.trim())
  return WORKLOAD_KINDS.filter((kind) => requested === 'all' || names.includes(kind))
}

/** `match` and `exclude` of a rule. What has no counterpart matches, and does not exclude. */
export function translateScope(
  rule: KyvernoRule,
  controllers: readonly string[],
  at: Origin,
): RuleScope {
  const matching = getFilters(rule.match, at.at('match'))
  const namedIn = ({ resources }: KyvernoFilter) =>
    resources?.kinds?.length ? resources.kinds.flatMap(selectWorkloads) : WORKLOAD_KINDS
  const direct = new Set(matching.filters.flatMap(({ filter }) => namedIn(filter)))
  const isAutogen = direct.has('Pod') && controllers.length > 0
  // For a controller that the rule names itself, an exclusion of Pods is ignored.
  const copied = controllers.filter((kind) => !direct.has(kind))
  const kindsOf = (filter: KyvernoFilter, isMatch = true) => {
    const named = namedIn(filter)
    if (named.includes('Pod')) return [...named, ...(isMatch ? controllers : copied)]
    // The copy for CronJobs turns every filter into one for CronJobs, whatever it names.
    return isMatch && isAutogen && controllers.includes('CronJob') ? [...named, 'CronJob'] : named
  }
  const kinds = WORKLOAD_KINDS.filter((kind) =>
    matching.filters.some(({ filter }) => kindsOf(filter).includes(kind)),
  )
  // The API server evaluates this selector, while one in an expression needs access to the cluster.
  const [only, ...more] = matching.filters
  const selector = more.length === 0 ? only?.filter.resources?.namespaceSelector : undefined
  const isPlain = selector && isValidSelector(selector) && !hasWildcard(JSON.stringify(selector))
  const hoisted = isPlain ? selector : undefined
  const termOf = ({ filters, join }: ReturnType<typeof getFilters>, isMatch: boolean) =>
    join(
      filters.map(({ filter, origin }) => {
        if (isEmpty(filter)) return NEVER
        // Excluding a subresource does not exclude its resource.
        const isPart = !isMatch && filter.resources?.kinds?.some(namesSubresource)
        if (isPart) return standIn(origin, 'a subresource cannot be excluded', false)
        return allOf([
          kindTerm(kindsOf(filter, isMatch), kinds),
          ...resourceTerms(filter, isMatch, isMatch && hoisted !== undefined, origin),
          ...userTerms(filter, isMatch, origin),
        ])
      }),
    )
  return {
    kinds,
    metadata: !isAutogen ? 'object' : direct.size === 1 ? 'template' : 'both',
    ...(hoisted && { namespaceSelector: hoisted }),
    match: termOf(matching, true),
    exclude: negated(termOf(getFilters(rule.exclude ?? {}, at.at('exclude')), false)),
  }
}

/** Of `any`, `all` and the older form without either, only the first that is present is used. */
export function getFilters({ any = [], all = [], ...plain }: KyvernoMatch, at: Origin) {
  const listed = (name: string, list: readonly KyvernoFilter[]) =>
    list.map((filter, index) => ({ filter, origin: at.at(name, index) }))
  if (any.length > 0) return { filters: listed('any', any), join: anyOf }
  if (all.length > 0) return { filters: listed('all', all), join: allOf }
  const filter: KyvernoFilter = plain
  return { filters: [{ filter, origin: at }], join: allOf }
}

export function isEmpty({
  resources = {},
  roles = [],
  clusterRoles = [],
  subjects = [],
}: KyvernoFilter) {
  const { selector, namespaceSelector, ...others } = resources
  const parts = [...Object.values(others), roles, clusterRoles, subjects]
  return !selector && !namespaceSelector && parts.every((part) => Object.keys(part).length === 0)
}

/** Kinds start with a capital, and `*` also stands for no subresource. */
function namesSubresource(selector: string): boolean {
  return /[/.](?!\*+$)[a-z*?]+$/.test(selector)
}

/** The workloads that `[[group/]version/]Kind[/subresource]` selects. */
function selectWorkloads(selector: string): string[] {
  const parts = selector.replace(/(?<=[A-Z]\w*)\.(?=[a-z*]+$)/, '/').split('/')
  const upper = parts.findLastIndex((part) => /^[A-Z]/.test(part))
  const at = upper < 0 ? parts.length - 1 : upper
  const [kind = '', version = '*', group = '*'] = parts.slice(0, at + 1).reverse()
  // A cluster only stores ephemeral containers through a Pod, whatever subresource is named.
  const isWhole = (name: string) => name === 'Pod' || fits(parts[at + 1] ?? '', '')
  return WORKLOADS.filter(
    (each) =>
      fits(kind, each.kind) && fits(version, 'v1') && fits(group, each.group) && isWhole(each.kind),
  ).map((each) => each.kind)
}

function resourceTerms(
  { resources = {} }: KyvernoFilter,
  isMatch: boolean,
  isHoisted: boolean,
  at: Origin,
) {
  const { name, names = [], namespaces = [], annotations = {}, operations = [] } = resources
  const { selector, namespaceSelector } = resources
  const terms = [
    operations.length > 0 ? operationTerm(operations) : ALWAYS,
    namespaces.length > 0 ? namespaceTerm(namespaces) : ALWAYS,
    name ? nameTerm([name], isMatch) : ALWAYS,
    names.length > 0 ? nameTerm(names, isMatch) : ALWAYS,
    ...Object.entries(annotations).map(([key, value]) => entryTerm('annotations', key, [value])),
    selector
      ? (invalidTerm(selector, isMatch, at.at('resources', 'selector')) ??
        selectorTerm('labels', selector))
      : ALWAYS,
  ]
  if (namespaceSelector === undefined || isHoisted) return terms
  return [
    ...terms,
    namespaceLabelsTerm(namespaceSelector, isMatch, at.at('resources', 'namespaceSelector')),
  ]
}

function invalidTerm(selector: SourceSelector, isMatch: boolean, at: Origin) {
  if (isValidSelector(selector)) return undefined
  return standIn(
    at,
    'Kyverno cannot parse these matchExpressions: use keys and values without wildcards',
    isMatch,
  )
}

/** `isMatch` says that the selector widens what is denied. */
export function namespaceLabelsTerm(
  selector: SourceSelector,
  isMatch: boolean,
  at: Origin,
): RequestTerm {
  const invalid = invalidTerm(selector, isMatch, at)
  if (invalid !== undefined) return invalid
  at.report('note', 'this selector reads namespaceObject, which needs clusters[].api in the config')
  return selectorTerm('namespaceLabels', selector)
}

const NAMES = "[object.metadata.?name.orValue(''), object.metadata.?generateName.orValue('')]"

/** Kyverno sees `generateName` in one phase and the final name in the other; both can deny. */
function nameTerm(patterns: readonly string[], isMatch: boolean): RequestTerm {
  const test = fitsCel('name', patterns)
  return {
    cel: isMatch
      ? `${NAMES}.exists(name, ${test})`
      : `${NAMES}.all(name, ${or(["name == ''", test])})`,
    holds: ({ name }) => patterns.some((pattern) => fits(pattern, name)),
    hints: patterns.map((pattern) => ({ name: createMatchingText(pattern) })),
  }
}

export function userTerms(filter: KyvernoFilter, isMatch: boolean, at: Origin): RequestTerm[] {
  const roles = (['roles', 'clusterRoles'] as const)
    .filter((field) => filter[field]?.length)
    .map((field) =>
      standIn(
        at.at(field),
        'admission requests do not include roles: list their users or groups',
        isMatch,
      ),
    )
  const { subjects = [] } = filter
  if (subjects.length === 0) return roles
  const named = (kind: string) => subjects.filter((each) => each.kind === kind)
  const users = [
    ...named('User').map(({ name }) => name),
    ...named('ServiceAccount').map(
      ({ name, namespace = '' }) => `system:serviceaccount:${namespace}:${name}`,
    ),
  ]
  const groups = named('Group').map(({ name }) => name)
  const inGroup = `request.userInfo.?groups.orValue([]).exists(group, ${fitsCel('group', groups)})`
  const cel = or([
    fitsCel('request.userInfo.username', users),
    groups.length > 0 ? inGroup : 'false',
  ])
  const holds = () =>
    users.some((user) => fits(user, TESTER.username ?? '')) ||
    groups.some((group) => (TESTER.groups ?? []).some((each) => fits(group, each)))
  return [...roles, { cel, holds, hints: [] }]
}

function standIn(at: Origin, reason: string, isMatch: boolean): RequestTerm {
  at.report(
    'closed',
    `${reason}; until then this ${isMatch ? 'matches everything' : 'excludes nothing'}`,
  )
  return opaque(String(isMatch))
}
