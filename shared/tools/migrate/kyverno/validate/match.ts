import type { Origin } from '../../notes.ts'
import type { SourceSelector } from '../../terms.ts'
import { fits, fitsCel } from '../../wildcards.ts'
import { getFilters, isEmpty, userTerms } from '../match.ts'
import type { KyvernoFilter, KyvernoMatch } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, fromCel, isSame, not, or } from './cel/logic.ts'
import { ANY, NAME, required, withMetadata } from './field-types.ts'
import { hasEntry, isSelected, selectsNoLabels } from './labels.ts'
import { getNamespace, isNamespaced } from './request.ts'
import { hasMetadata, isOperation, type Scope } from './scope.ts'
import { type KindSelector, parseKind, type Target } from './targets.ts'
import { fitsPattern } from './texts.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'
import { constant, fromRoot, ifField, printValue, type Value } from './values.ts'

export interface MatchOptions {
  /** The API server evaluates this selector, so no expression has to. */
  hoisted?: SourceSelector | undefined
  /** In a PolicyException, autogen changes no kind, and `operations` is not read. */
  isException?: boolean
}

/**
 * Returns a formula that is true if the request fits a `match` or an `exclude`. In a policy that
 * gets only Services,
 *
 *     resources:
 *       kinds: [Service]
 *       namespaces: [shop-*]
 *       names: [web]
 *
 * is written as
 *
 *     request.namespace.startsWith('shop-') && object.metadata.name == 'web'
 */
export function translateMatch(
  match: KyvernoMatch,
  scope: Scope,
  at: Origin,
  options: MatchOptions = {},
): Formula {
  const { filters } = getFilters(match, at)
  const join = match.any?.length ? or : and
  return join(
    ...filters.map(
      ({ filter, origin }) => !isEmpty(filter) && translateFilter(filter, scope, origin, options),
    ),
  )
}

function translateFilter(filter: KyvernoFilter, scope: Scope, at: Origin, options: MatchOptions) {
  const { kinds = [], operations = [] } = filter.resources ?? {}
  const selectors = kinds.map(parseKind)
  const isKind = (target: Target) =>
    target.templateType && !options.isException
      ? selectsController(selectors, target)
      : or(...selectors.map((selector) => selects(selector, target)))
  const isSent = and(
    kinds.length === 0 || byTarget(scope, isKind, at),
    operations.length === 0 || options.isException === true || isOperation(scope, ...operations),
  )
  return (
    isSent &&
    and(isSent, describe(filter, scope, at.at('resources'), options), isUser(filter, scope, at))
  )
}

/**
 * True if the kinds select a controller that autogen added. Autogen replaces `Pod` with the
 * controllers, and in the rule's copy for CronJobs it replaces every other kind too.
 */
function selectsController(selectors: readonly KindSelector[], target: Target): Formula {
  if (target.kind === 'CronJob' || selectors.some(({ kind }) => kind === 'Pod')) return true
  return or(...selectors.map((selector) => selects(selector, target)))
}

/**
 * Tests a selector against a target. Parts that are `*` in the target are read from the request.
 */
function selects(selector: KindSelector, target: Target): Formula {
  const parts = (['group', 'version', 'kind'] as const).map((part) =>
    target[part] === '*'
      ? fromCel(fitsCel(`request.kind.${part}`, [selector[part]]))
      : fits(selector[part], target[part]),
  )
  const isDebug = target.subresource === 'ephemeralcontainers'
  return and(isDebug || fits(selector.subresource, target.subresource), ...parts)
}

/** A formula that depends on which of the targets a request is for. */
export function byTarget(
  { targets }: Scope,
  get: (target: Target) => Formula,
  at: Origin,
): Formula {
  const results = targets.map((target) => ({ target, result: get(target) }))
  const [first] = results
  if (first === undefined) return false
  if (results.every(({ result }) => isSame(result, first.result))) return first.result
  const isOpen = targets.some(({ kind }) => kind === '*')
  const isAmbiguous = results.some(({ target, result }) => {
    if (target.subresource === 'ephemeralcontainers')
      return !isSame(result, get({ ...target, subresource: '' }))
    const differs = (other: (typeof results)[number]) =>
      other.target.kind === target.kind && !isSame(other.result, result)
    return target.subresource !== '' || (!isOpen && results.some(differs))
  })
  if (isAmbiguous)
    throwUntranslatable('a match that has to tell these kinds or subresources apart', at)
  if (isOpen) return get({ ...first.target, group: '*', version: '*', kind: '*', subresource: '' })
  return or(...results.map(({ target, result }) => and(isKind(target.kind), result)))
}

function isKind(kind: string): Formula {
  return fromCel(fitsCel('request.kind.kind', [kind]))
}

/**
 * Returns a formula that is true if the object is a Namespace. Kyverno matches `namespaces` against
 * a Namespace's own name.
 */
export function isForNamespace(scope: Scope, at: Origin): Formula {
  return byTarget(
    scope,
    ({ kind }) => (kind === '*' ? isKind('Namespace') : kind === 'Namespace'),
    at,
  )
}

function describe(
  { resources = {} }: KyvernoFilter,
  scope: Scope,
  at: Origin,
  options: MatchOptions,
) {
  const {
    name,
    names = [],
    namespaces = [],
    annotations = {},
    selector,
    namespaceSelector,
  } = resources
  const readsObject = name || names.length > 0 || selector || Object.keys(annotations).length > 0
  if (readsObject && !hasMetadata(scope))
    throwUntranslatable('a name, a label or an annotation of this subresource', at)
  const fitsName = (patterns: readonly string[]) => {
    const fitsAny = (text: Value) =>
      or(...patterns.map((each) => fitsPattern(text, constant(each))))
    const ofMetadata = (metadata: Value) =>
      ifField(metadata, 'name', fitsAny, fitsAny(constant('')))
    return ifField(scope.object, 'metadata', ofMetadata, false)
  }
  const fitsNamespace = () => fromCel(fitsCel(printValue(getNamespace(scope)), namespaces))
  const fitsLabels = (own: SourceSelector) =>
    branch(isForNamespace(scope, at), options.isException === true, () =>
      selectsNamespace(own, scope, at.at('namespaceSelector')),
    )
  return and(
    namespaces.length === 0 ||
      branch(isForNamespace(scope, at), () => fitsName(namespaces), fitsNamespace),
    !name || fitsName([name]),
    names.length === 0 || fitsName(names),
    ...Object.entries(annotations).map(([key, value]) =>
      hasEntry(scope.object, 'annotations', key, [value]),
    ),
    !selector || isSelected(scope.object, selector, at.at('selector')),
    !namespaceSelector || namespaceSelector === options.hoisted || fitsLabels(namespaceSelector),
  )
}

export function selectsNamespace(selector: SourceSelector, scope: Scope, at: Origin): Formula {
  const isSelectedByLabels = () => {
    at.report(
      'note',
      'this selector reads namespaceObject, which needs clusters[].api in the config',
    )
    const namespace = fromRoot(
      'namespaceObject',
      withMetadata(ANY, required(NAME), false),
      scope.names,
    )
    return isSelected(namespace, selector, at)
  }
  return branch(hasNamespace(scope), isSelectedByLabels, selectsNoLabels(selector, at))
}

export function hasNamespace(scope: Scope): Formula {
  if (scope.targets.every((target) => target.isNamespaced === false)) return false
  return isNamespaced(scope) || not(fromCel(`${printValue(getNamespace(scope))} == ''`))
}

/** Kyverno matches the object before an update as if this user had created it. */
const NOBODY = { User: 'kyverno:kyverno-invalid-controller', Group: 'kyverno:invalidgroup' }

function isUser(filter: KyvernoFilter, scope: Scope, at: Origin): Formula {
  const { subjects = [] } = filter
  for (const field of ['roles', 'clusterRoles'] as const) {
    const message =
      'admission requests do not include roles: list their users or groups in subjects'
    if (filter[field]?.length) throw new Untranslatable(message, at.at(field))
  }
  if (!scope.isOld) return and(...userTerms(filter, true, at).map(({ cel }) => fromCel(cel)))
  const isNobody = ({ kind, name }: { kind: string; name: string }) =>
    (kind === 'User' || kind === 'Group') && fits(name, NOBODY[kind])
  return subjects.length === 0 || subjects.some(isNobody)
}
