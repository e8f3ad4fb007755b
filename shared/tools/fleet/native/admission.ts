import { objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { creatorsOf } from '../../../policy/workload-pod.ts'
import type { Namespaces } from '../audit/coverage.ts'
import { WORKLOAD_RESOURCES } from '../audit/resources.ts'
import { CRON_JOB_CONTROLLER } from '../audit/templates/next-pod.ts'
import type { Fault } from './faults.ts'
import type { Creation, NativeModel } from './model.ts'

/**
 * A cluster's admission policies in its namespaces. `sender` is the kind of the controller that
 * creates the Pod or Job.
 */
export interface NativeAdmission {
  hasMutations: boolean
  mutate(object: JsonObject, sender: string): ReturnType<NativeModel['mutate']>
  validate(object: JsonObject, sender: string): Fault[]
}

/** A break-glass label is temporary, so a forecast sets it aside with `ignoresBreakGlass`. */
export function createNativeAdmission(
  model: NativeModel,
  namespaces: Namespaces,
  { ignoresBreakGlass = false } = {},
): NativeAdmission {
  const getNamespace = (name: string) => {
    const stored = namespaces.get(name)
    if (stored === undefined) return undefined
    const labels = ignoresBreakGlass
      ? namespaces.getLabelsWithoutBreakGlass(name)
      : objectAt(stored, 'metadata', 'labels')
    return withMetadata(stored, { labels: { ...labels, [NAMESPACE_NAME_LABEL]: name } })
  }
  const toCreation = (object: JsonObject, sender: string): Creation => ({
    user: stringAt(object, 'kind') === 'Job' ? CRON_JOB_CONTROLLER : creatorsOf(sender)[0],
    isUserKnown: WORKLOAD_RESOURCES.some(({ kind }) => kind === sender),
    getNamespace,
  })
  return {
    hasMutations: model.hasMutations,
    mutate: (object, sender) => model.mutate(object, toCreation(object, sender)),
    validate: (object, sender) => model.validate(object, toCreation(object, sender)),
  }
}
