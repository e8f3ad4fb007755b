import type { KindCheck, ObjectField } from './field.ts'
import { qualifiedNameErrors } from './names.ts'

const MAX_USER_PRIORITY = 1_000_000_000
const SYSTEM_CLASSES = ['system-node-critical', 'system-cluster-critical']

export const checkPriorityClass: KindCheck = (priority, old) => {
  const [name, value] = [priority.at('metadata').at('name'), priority.at('value')]
  const policy = priority.at('preemptionPolicy')
  if (old.isSet) {
    if (!value.equals(old.at('value'))) value.forbidden('may not be changed in an update.')
    policy.immutable(old.at('preemptionPolicy'))
    return
  }
  if (SYSTEM_CLASSES.includes(name.text)) return
  if (name.text.startsWith('system-')) {
    name.forbidden(
      `priority class names with 'system-' prefix are reserved for system use only. error: ${name.text} is not a known system priority class`,
    )
  } else if (value.number > MAX_USER_PRIORITY)
    value.forbidden(`maximum allowed value of a user defined priority is ${MAX_USER_PRIORITY}`)
  policy.require()?.oneOf('PreemptLowerPriority', 'Never')
}

export const checkStorageClass: KindCheck = (storage, old) => {
  const [parameters, mode] = [storage.at('parameters'), storage.at('volumeBindingMode')]
  const provisioner = storage.at('provisioner').require()
  provisioner?.satisfies(qualifiedNameErrors, provisioner.text.toLowerCase())
  if (parameters.has('')) parameters.invalid('field can not be empty.', '')
  storage.at('reclaimPolicy').ifFilled?.oneOf('Delete', 'Retain')
  mode.oneOf('Immediate', 'WaitForFirstConsumer')
  checkTopologies(storage.at('allowedTopologies'))
  if (!old.isSet) return
  for (const name of ['parameters', 'provisioner', 'reclaimPolicy'])
    if (!storage.at(name).equals(old.at(name)))
      storage.at(name).forbidden(`updates to ${name} are forbidden.`)
  mode.immutable(old.at('volumeBindingMode'))
}

function checkTopologies(topologies: ObjectField): void {
  // The API server takes an empty topology for a duplicate.
  const seen = new Set([''])
  for (const terms of topologies.items.map((each) => each.at('matchLabelExpressions'))) {
    const keys = new Set<string>()
    for (const term of terms.items) {
      const values = new Set<string>()
      for (const value of term.at('values').require()?.items ?? []) value.uniqueIn(values)
      term.at('key').satisfies(qualifiedNameErrors)
      term.at('key').uniqueIn(keys)
    }
    const identity = terms.items
      .map((term) => `${term.at('key').text}=${term.at('values').texts.toSorted()}`)
      .sort()
      .join(' ')
    if (seen.has(identity)) terms.duplicate('')
    seen.add(identity)
  }
}
