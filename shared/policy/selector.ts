import type { AdmissionRequest } from '../admission/types.ts'
import { unreachable } from '../errors.ts'
import { fieldAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject } from '../json.ts'
import { compareTexts, type LabelSelector } from './types.ts'

/** Labels as a selector sees them. */
export type Labels = Readonly<Record<string, string>>

/** The label that every namespace has, and the only one known from a review alone. */
export const NAMESPACE_NAME_LABEL = 'kubernetes.io/metadata.name'

/** True when every term of the selector holds; a selector without terms matches everything. */
export function matchesLabels(selector: LabelSelector, labels: Labels): boolean {
  const requested = Object.entries(selector.matchLabels ?? {})
  return (
    requested.every(([key, value]) => label(labels, key) === value) &&
    (selector.matchExpressions ?? []).every((term) => holds(term, label(labels, term.key)))
  )
}

type Term = NonNullable<LabelSelector['matchExpressions']>[number]

/** `NotIn` also holds when the label is absent, as in the API server. */
function holds(term: Term, value: string | undefined): boolean {
  const { operator, values = [] } = term
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value)
    case 'NotIn':
      return value === undefined || !values.includes(value)
    case 'Exists':
      return value !== undefined
    case 'DoesNotExist':
      return value === undefined
    default:
      return unreachable(operator)
  }
}

/**
 * True when the labels of the new or the old object match, as in the API server. An object without
 * metadata, such as the options of a CONNECT, matches only an empty selector.
 */
export function matchesObject(
  selector: LabelSelector | undefined,
  request: AdmissionRequest,
): boolean {
  if (selector === undefined || selectsAll(selector)) return true
  return [request.object, request.oldObject].some((object) => {
    const labels = labelsOf(object)
    return labels !== undefined && matchesLabels(selector, labels)
  })
}

/**
 * Whether the request's namespace matches. Cluster-scoped objects always do, and a Namespace is
 * matched by its own labels. Otherwise a review gives only the namespace's name: undefined when
 * that does not decide and `labels` are not passed.
 */
export function matchesNamespace(
  selector: LabelSelector | undefined,
  request: AdmissionRequest,
  labels?: Labels,
): boolean | undefined {
  if (selector === undefined || selectsAll(selector)) return true
  const name = namespaceOf(request)
  if (name === undefined) return true
  const known = (isNamespace(request) ? ownLabels(request) : undefined) ?? labels
  // The API server keeps this label of every namespace equal to the name.
  const all = { ...known, [NAMESPACE_NAME_LABEL]: name }
  if (known !== undefined || !asksLabels(selector)) return matchesLabels(selector, all)
  return matchesLabels(onlyName(selector), all) ? undefined : false
}

/** Only a write to the Namespace itself is selected by its new labels, and one to a subresource by the stored ones. */
function ownLabels({ object, oldObject, subResource }: AdmissionRequest): Labels | undefined {
  const stored = labelsOf(oldObject)
  return subResource ? (stored ?? labelsOf(object)) : (labelsOf(object) ?? stored)
}

/** True when a namespace selector needs labels other than the name, which have to be looked up. */
export function asksLabels({ matchLabels = {}, matchExpressions = [] }: LabelSelector): boolean {
  const keys = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)]
  return keys.some((key) => key !== NAMESPACE_NAME_LABEL)
}

/** Equal for selectors that share a generated webhook: those with the same terms, written alike. */
export function selectorKey({
  matchLabels = {},
  matchExpressions = [],
}: LabelSelector = {}): string {
  const terms = matchExpressions.map(({ key, operator, values = [] }) => [key, operator, values])
  return JSON.stringify([Object.entries(matchLabels).sort(), terms])
}

/**
 * The conjunction of two selectors, without empty parts. Conflicting values for a label are both
 * kept, so nothing matches. Kyverno drops one, which widens the policy.
 */
export function mergeSelectors(
  a: LabelSelector | undefined,
  b: LabelSelector | undefined,
): LabelSelector | undefined {
  if (a === undefined || b === undefined) return withoutEmptyParts(a ?? b)
  const contradictory = Object.entries(a.matchLabels ?? {}).filter(
    ([key, value]) =>
      b.matchLabels !== undefined &&
      Object.hasOwn(b.matchLabels, key) &&
      b.matchLabels[key] !== value,
  )
  return withoutEmptyParts({
    matchLabels: { ...a.matchLabels, ...b.matchLabels },
    matchExpressions: [
      ...(a.matchExpressions ?? []),
      ...(b.matchExpressions ?? []),
      ...contradictory.map(([key, value]) => ({ key, operator: 'In' as const, values: [value] })),
    ],
  })
}

/** The selector with sorted labels, and without empty lists and maps. */
export function withoutEmptyParts(selector: LabelSelector | undefined): LabelSelector | undefined {
  if (selector === undefined) return undefined
  const { matchLabels = {}, matchExpressions = [] } = selector
  const labels = Object.entries(matchLabels).sort(([left], [right]) => compareTexts(left, right))
  return {
    ...(labels.length === 0 ? {} : { matchLabels: Object.fromEntries(labels) }),
    ...(matchExpressions.length === 0
      ? {}
      : {
          matchExpressions: matchExpressions.map(({ key, operator, values = [] }) => ({
            key,
            operator,
            ...(values.length === 0 ? {} : { values: [...values] }),
          })),
        }),
  }
}

/** The terms of a selector that the name of a namespace decides. */
export function onlyName({
  matchLabels = {},
  matchExpressions = [],
}: LabelSelector): LabelSelector {
  const name = label(matchLabels, NAMESPACE_NAME_LABEL)
  return {
    ...(name === undefined ? {} : { matchLabels: { [NAMESPACE_NAME_LABEL]: name } }),
    matchExpressions: matchExpressions.filter(({ key }) => key === NAMESPACE_NAME_LABEL),
  }
}

/** The name of the namespace that a request is in, or that it is about; undefined outside namespaces. */
export function namespaceOf(request: AdmissionRequest): string | undefined {
  if (isNamespace(request)) return request.name ?? request.namespace ?? ''
  return request.namespace === '' ? undefined : request.namespace
}

/** True for requests about Namespace objects, which the API server gives their own name as their namespace. */
export function isNamespace({ resource }: AdmissionRequest): boolean {
  return resource.group === '' && resource.resource === 'namespaces'
}

/** True for a selector that is absent or has no terms. */
export function selectsAll(selector: LabelSelector = {}): boolean {
  return (
    Object.keys(selector.matchLabels ?? {}).length === 0 &&
    (selector.matchExpressions ?? []).length === 0
  )
}

/** The labels of an object; none without metadata. */
export function labelsIn(object: JsonObject): Labels {
  return labelsOf(object) ?? {}
}

/** The labels of an object, or undefined without metadata. Labels that are not all strings count as none. */
function labelsOf(object: JsonObject | null): Labels | undefined {
  const metadata = fieldAt(object, 'metadata')
  if (!isJsonObject(metadata)) return undefined
  const labels = getOwn(metadata, 'labels')
  return isJsonObject(labels) && isLabels(labels) ? labels : {}
}

function isLabels(labels: JsonObject): labels is Record<string, string> {
  return Object.values(labels).every((value) => typeof value === 'string')
}

function label(labels: Labels, key: string): string | undefined {
  return Object.hasOwn(labels, key) ? labels[key] : undefined
}
