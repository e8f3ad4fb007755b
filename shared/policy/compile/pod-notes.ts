import { ruleMismatch } from '../../admission/rule.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { listReadContainers, listVerifiedContainers } from '../analysis/image-volumes.ts'
import { denies } from '../decide.ts'
import type { LoadOptions } from '../document/options.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { findFieldReads } from '../field-reads.ts'
import { compileGlob } from '../glob.ts'
import { hasNames } from '../match.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isValidatingKind,
  type LabelSelector,
  policyKey,
  type ResourceRule,
} from '../types.ts'
import { DEBUG, excludesDebugging } from './debug-rule.ts'

/** Warns of requests that bring a new image into a running Pod, past a denying image policy. */
export function addPodNotes(
  policy: CompiledPolicy,
  all: readonly CompiledPolicy[],
  { policyLists = [] }: LoadOptions,
  path: Path,
  notes: Diagnostics,
): void {
  if (!isImagePolicy(policy) || policy.autogen || !denies(policy)) return
  const note = (message: string) =>
    addNote(notes, [...path, 'matchConstraints', 'resourceRules'], message)
  const isDecided =
    covers(policy, 'pods/ephemeralcontainers') || excludesDebugging(policy.matchConstraints)
  if (covers(policy, 'pods') && !isDecided) {
    const others = all.filter((each) => checksDebugFor(each, policy)).map(policyKey)
    const lacksOthers = policyLists.some(
      (list) => list.includes(policyKey(policy)) && !others.some((key) => list.includes(key)),
    )
    const gap =
      'pods/ephemeralcontainers is not among the resources: containers added by kubectl debug are not checked'
    if (others.length === 0) note(gap)
    else if (lacksOthers)
      note(
        `${gap} in every cluster; add ${others[0]} to each list in clusters[].policies that has this policy`,
      )
  }
  if (covers(policy, 'pods', 'CREATE') && !covers(policy, 'pods', 'UPDATE')) {
    note(
      'UPDATE is not among the operations for pods: the image of a running Pod can be changed without a check',
    )
  }
}

/** True when some rule is about this core resource, and this operation if one is given. */
function covers(policy: CompiledPolicy, resource: string, operation?: string): boolean {
  const isSubresource = resource.includes('/')
  return policy.matchConstraints.resourceRules.some(
    (rule) =>
      (rule.apiGroups.includes('') || rule.apiGroups.includes('*')) &&
      (operation === undefined ||
        rule.operations.includes(operation) ||
        rule.operations.includes('*')) &&
      rule.resources.some(
        (entry) =>
          entry === resource ||
          entry === '*/*' ||
          (isSubresource
            ? entry === 'pods/*' || entry === '*/ephemeralcontainers'
            : entry === '*' || entry === `${resource}/*`),
      ),
  )
}

/** True if `other` checks the debug containers of every Pod that the policy selects. */
function checksDebugFor(other: CompiledPolicy, policy: CompiledPolicy): boolean {
  const { resourceRules, excludeResourceRules } = other.matchConstraints
  const isForDebug = (rule: ResourceRule) => ruleMismatch(rule, DEBUG) === undefined
  return (
    resourceRules.some((rule) => isForDebug(rule) && !hasNames(rule)) &&
    !excludeResourceRules.some(isForDebug) &&
    denies(other) &&
    (other.failurePolicy === 'Fail' || policy.failurePolicy === 'Ignore') &&
    selectsSamePods(other, policy) &&
    (deniesAll(other) || checksSameImages(other, policy))
  )
}

/** Selectors and conditions are only compared as they are written. */
function selectsSamePods(other: CompiledPolicy, policy: CompiledPolicy): boolean {
  const asksNoMore = (name: 'namespaceSelector' | 'objectSelector') => {
    const own = listTerms(policy.matchConstraints[name])
    return listTerms(other.matchConstraints[name]).every((term) => own.includes(term))
  }
  return (
    (other.namespace === undefined || other.namespace === policy.namespace) &&
    asksNoMore('namespaceSelector') &&
    asksNoMore('objectSelector') &&
    other.matchConditions.every(
      ({ expression }) =>
        comparesSpecs(expression) ||
        policy.matchConditions.some((each) => isSame(each.expression, expression)),
    )
  )
}

function listTerms({ matchLabels = {}, matchExpressions = [] }: LabelSelector = {}): string[] {
  return [
    ...Object.entries(matchLabels).map(([key, value]) => [key, 'In', value]),
    ...matchExpressions.map(({ key, operator, values = [] }) => [
      key,
      operator,
      ...values.toSorted(),
    ]),
  ].map((term) => JSON.stringify(term))
}

/** True for a condition like that of `init`, which only skips updates that leave the spec as it is. */
function comparesSpecs({ ast }: CheckedExpression): boolean {
  const paths = findFieldReads(ast, []).map(({ path }) => path.join('.'))
  return (
    ['object.spec', 'oldObject.spec'].every((each) => paths.includes(each)) &&
    paths.every((each) => /^(object|oldObject)\.spec(\.template|\.jobTemplate)?$/.test(each))
  )
}

function isSame(a: CheckedExpression, b: CheckedExpression): boolean {
  return a.source.trim() === b.source.trim()
}

function deniesAll({ kind, validations }: CompiledPolicy): boolean {
  return (
    isValidatingKind(kind) &&
    validations.some(({ expression }) => expression.source.trim() === 'false')
  )
}

/** The signers may differ, since debug images often have their own. A block list is no substitute. */
function checksSameImages(other: CompiledPolicy, policy: CompiledPolicy): boolean {
  const verifies = listVerifiedContainers(policy).length > 0
  const checked = verifies ? listVerifiedContainers(other) : listReadContainers(other)
  return (
    isImagePolicy(other) &&
    checked.includes('ephemeralContainers') &&
    other.moreNeverHurts === policy.moreNeverHurts &&
    listReferences(policy).every((own) => listReferences(other).some((each) => includes(each, own)))
  )
}

type ImageReference = CompiledPolicy['matchImageReferences'][number]

function listReferences({ matchImageReferences: all }: CompiledPolicy): readonly ImageReference[] {
  return all.length === 0 ? [{ glob: '*' }] : all
}

/** True if `wide` is known to match every image that `narrow` matches. */
function includes(wide: ImageReference, narrow: ImageReference): boolean {
  if (!('glob' in wide)) return 'expression' in narrow && isSame(wide.expression, narrow.expression)
  if (!('glob' in narrow)) return wide.glob === '*'
  // Only a star can stand for the wildcards of another glob.
  const hasOnlyStars = !/[?[{\\]/.test(wide.glob)
  return wide.glob === narrow.glob || (hasOnlyStars && compileGlob(wide.glob).matches(narrow.glob))
}
