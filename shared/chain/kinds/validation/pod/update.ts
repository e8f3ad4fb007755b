import { canonicalJson, type JsonObject } from '../../../../json.ts'
import { objectAt } from '../../../fields.ts'
import { editedAt } from '../../strategy/edit.ts'
import { differences } from '../differences.ts'
import type { ObjectField } from '../field.ts'
import { sortedMap } from '../printed.ts'

const LISTS = ['containers', 'initContainers']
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
  if (before.isSet && deadline.number > before.number) {
    deadline.invalid('must be less than or equal to previous value')
    return
  }
  if (before.isSet && !deadline.isSet)
    deadline.invalid('must not update from a positive integer to nil value')
  checkTolerationsKept(spec.at('tolerations'), old.at('tolerations'))
  checkNoNewGates(spec.at('schedulingGates'), old.at('schedulingGates'))
  const isGated = old.has('schedulingGates')
  const selector = spec.at('nodeSelector')
  if (
    isGated &&
    old.at('nodeSelector').entries.some(([key, value]) => !value.equals(selector.key(key)))
  ) {
    selector.invalid(
      'only additions to spec.nodeSelector are allowed (no mutations or deletions)',
      sortedMap(selector.value),
    )
  }
  const changes = differences(fixedPart(old, isGated), fixedPart(spec, isGated))
  if (changes)
    spec.forbidden(`pod updates may not change fields other than ${UPDATABLE}\n${changes}`)
}

/** While a Pod waits at a scheduling gate, its choice of nodes may still be narrowed. */
function fixedPart({ value }: ObjectField, isGated: boolean): JsonObject {
  return {
    ...editedAt(objectAt(value), [LISTS], (container) => ({ ...container, image: null })),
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
