import { objectAt } from '../../../../../json/fields.ts'
import { canonicalJson, type JsonObject } from '../../../../../json.ts'
import { describeDifferences } from '../../strategy/differences.ts'
import { editAt } from '../../strategy/edit.ts'
import type { ObjectField } from '../field.ts'
import { internal, sortedMap } from '../printed.ts'
import { MAX_INT32 } from '../values.ts'
import { REQUIRED } from './scheduling.ts'

const LISTS = ['containers', 'initContainers']
const REQUIREMENT = { Key: '', Operator: '', Values: null }
const NODE_TERM = { MatchExpressions: REQUIREMENT, MatchFields: REQUIREMENT }
const UPDATABLE = [
  '`spec.containers[*].image`',
  '`spec.initContainers[*].image`',
  '`spec.activeDeadlineSeconds`',
  '`spec.tolerations` (only additions to existing tolerations)',
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)',
].join(',')

/** Almost all of a Pod's spec is immutable, which is what a webhook that injects on UPDATE runs into. */
export function checkSpecUpdate(spec: ObjectField, old: ObjectField): void {
  const resized = LISTS.find((list) => spec.at(list).size !== old.at(list).size)
  if (resized !== undefined) {
    spec.at(resized).forbidden('pod updates may not add or remove containers')
    return
  }
  const [deadline, before] = [spec.at('activeDeadlineSeconds'), old.at('activeDeadlineSeconds')]
  if (!deadline.passes(() => deadline.between(0, MAX_INT32))) return
  if (before.isSet && deadline.number > before.number) {
    deadline.invalid('must be less than or equal to previous value')
    return
  }
  if (before.isSet && !deadline.isSet)
    deadline.invalid('must not update from a positive integer to nil value')
  checkTolerationsKept(spec.at('tolerations'), old.at('tolerations'))
  checkNoNewGates(spec.at('schedulingGates'), old.at('schedulingGates'))
  const isGated = old.has('schedulingGates')
  if (isGated) checkNarrowed(spec, old)
  const changes = describeDifferences(fixedPart(old, isGated), fixedPart(spec, isGated))
  if (changes)
    spec.forbidden(`pod updates may not change fields other than ${UPDATABLE}\n${changes}`)
}

/** While a Pod waits at a scheduling gate, its choice of nodes may still be narrowed. */
function checkNarrowed(spec: ObjectField, old: ObjectField): void {
  const selector = spec.at('nodeSelector')
  if (old.at('nodeSelector').entries.some(([key, value]) => !value.equals(selector.key(key)))) {
    selector.invalid(
      'only additions to spec.nodeSelector are allowed (no mutations or deletions)',
      sortedMap(selector.value),
    )
  }
  const termsOf = (each: ObjectField) =>
    each.at('affinity').at('nodeAffinity').at(REQUIRED).at('nodeSelectorTerms')
  const [terms, stored] = [termsOf(spec), termsOf(old)]
  if (stored.isFilled && terms.size !== stored.size) {
    terms.invalid(
      'no additions/deletions to non-empty NodeSelectorTerms list are allowed',
      internal(terms.value, NODE_TERM),
    )
    return
  }
  for (const [before, term] of stored.pairedWith(terms)) {
    const pairs = before.keys.flatMap((list) => before.at(list).pairedWith(term.at(list)))
    if (pairs.every(([was, is]) => was.equals(is))) continue
    term.invalid(
      'only additions are allowed (no mutations or deletions)',
      internal(term.value, NODE_TERM),
    )
  }
}

function fixedPart({ value }: ObjectField, isGated: boolean): JsonObject {
  return {
    ...editAt(objectAt(value), [LISTS], (container) => ({ ...container, image: null })),
    activeDeadlineSeconds: null,
    schedulingGates: null,
    tolerations: null,
    ...(isGated && {
      nodeSelector: null,
      affinity: { ...objectAt(value, 'affinity'), nodeAffinity: null },
    }),
  }
}

function checkTolerationsKept(tolerations: ObjectField, old: ObjectField): void {
  const identity = ({ value }: ObjectField) =>
    canonicalJson({ ...objectAt(value), tolerationSeconds: null })
  const kept = new Set(tolerations.items.map(identity))
  if (old.items.every((toleration) => kept.has(identity(toleration)))) return
  tolerations.forbidden('existing toleration can not be modified except its tolerationSeconds')
}

function checkNoNewGates(gates: ObjectField, old: ObjectField): void {
  const known = old.column('name')
  for (const name of gates.items.map((gate) => gate.at('name'))) {
    if (!known.has(name.text))
      name.forbidden(`only deletion is allowed, but found new scheduling gate '${name.text}'`)
  }
}
