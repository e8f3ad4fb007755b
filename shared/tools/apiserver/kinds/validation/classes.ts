import { utf8Length } from '../../../../cel/code-points.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsLabelErrors, qualifiedNameErrors } from './names.ts'
import { checkResources } from './pod/resources.ts'
import { checkToleration } from './pod/scheduling.ts'
import { internal } from './printed.ts'
import { checkLabels } from './selector.ts'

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
  const mode = storage.at('volumeBindingMode')
  checkDriver(storage.at('provisioner'), storage.at('parameters'))
  storage.at('reclaimPolicy').ifFilled?.oneOf('Delete', 'Retain')
  mode.oneOf('Immediate', 'WaitForFirstConsumer')
  checkTopologies(storage.at('allowedTopologies'))
  if (!old.isSet) return
  forbidUpdates(storage, old, 'parameters', 'provisioner', 'reclaimPolicy')
  mode.immutable(old.at('volumeBindingMode'))
}

export const checkAttributesClass: KindCheck = (object, old) => {
  if (old.isSet) forbidUpdates(object, old, 'driverName', 'parameters')
  checkDriver(object.at('driverName'), object.at('parameters'))
  object.at('parameters').require('must contain at least one key/value pair')
}

function forbidUpdates(object: ObjectField, old: ObjectField, ...names: string[]): void {
  for (const name of names)
    if (!object.at(name).equals(old.at(name)))
      object.at(name).forbidden(`updates to ${name} are forbidden.`)
}

const MAX_PARAMETERS = 512
const MAX_PARAMETER_BYTES = 256 * 1024

function checkDriver(name: ObjectField, parameters: ObjectField): void {
  name.require()?.satisfies(qualifiedNameErrors, name.text.toLowerCase())
  if (parameters.has('')) parameters.invalid('field can not be empty.', '')
  const bytes = utf8Length(parameters.entries.map(([key, { text }]) => key + text).join(''))
  if (parameters.size > MAX_PARAMETERS) parameters.tooLong(MAX_PARAMETERS)
  else if (bytes > MAX_PARAMETER_BYTES) parameters.tooLong(MAX_PARAMETER_BYTES)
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

const TOLERATION = { Key: '', Operator: '', Value: '', Effect: '', TolerationSeconds: null }

export const checkRuntimeClass: KindCheck = (object, old) => {
  const [handler, overhead, scheduling] = [
    object.at('handler'),
    object.at('overhead'),
    object.at('scheduling'),
  ]
  handler.satisfies(dnsLabelErrors)
  checkResources(overhead.holding({ limits: overhead.at('podFixed').value }))
  checkLabels(scheduling.at('nodeSelector'))
  const tolerations = scheduling.at('tolerations')
  tolerations.movedTo(`${tolerations.path}.tolerations`).items.forEach(checkToleration)
  const seen = new Set<string>()
  for (const each of tolerations.items) {
    const identity = ['key', 'operator', 'value', 'effect'].map((name) => each.at(name).text).join()
    if (seen.has(identity)) each.duplicate(internal(each.value, TOLERATION))
    seen.add(identity)
  }
  if (old.isSet) handler.immutable(old.at('handler'))
}
