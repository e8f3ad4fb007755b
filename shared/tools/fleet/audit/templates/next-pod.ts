import { fieldAt, getName, objectAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { toControllerUser } from '../../../../policy/workload-pod.ts'
import { fixedRandom, generatedName, generateUid } from '../../../apiserver/generated.ts'
import { listDependents } from '../../../apiserver/input/controllers.ts'
import { withJobDefaults } from '../../../apiserver/kinds/defaults/derived.ts'
import { withPodDefaults } from '../../../apiserver/kinds/defaults/pod.ts'
import { withSpec } from '../../../apiserver/kinds/plugins/requests.ts'
import { tokenFields } from '../../../apiserver/kinds/plugins/service-account.ts'
import { withDefaultTolerations } from '../../../apiserver/kinds/plugins/taints.ts'
import { createJob } from '../../../apiserver/kinds/strategy/workloads.ts'

/** The user that creates a CronJob's Jobs. */
export const CRON_JOB_CONTROLLER = toControllerUser('cronjob-controller')

/**
 * Returns the Pod that a workload would create, as a webhook would get it, and the ReplicaSet or
 * Job that is created before it. Generated names are the same in every audit, so that they do not
 * change a report.
 */
export function createNextPod(workload: JsonObject): { pod: JsonObject; owned?: JsonObject } {
  const cluster = { get: () => undefined, list: () => [] }
  const view = { random: fixedRandom(), startedAt: 0, cluster }
  // The last dependent is taken, because a StatefulSet creates its volume claims first.
  const create = (owner: JsonObject) =>
    withMetadata(listDependents(owner, view).at(-1) ?? {}, { uid: generateUid(view) })
  const made = create(workload)
  if (made.kind === 'Pod') return { pod: complete(made, view) }
  const owned = made.kind === 'Job' ? createJob(withJobDefaults(made)) : made
  return { pod: complete(create(owned), view), owned }
}

/** Adds what every API server does before it calls a webhook, for a default service account. */
function complete(created: JsonObject, source: { random: () => number }): JsonObject {
  const pod = withDefaultTolerations(withPodDefaults(created))
  const prefix = stringAt(pod, 'metadata', 'generateName')
  const name = getName(pod) || generatedName(prefix, source)
  const account = stringAt(pod, 'spec', 'serviceAccountName') || 'default'
  const hasToken = fieldAt(pod, 'spec', 'automountServiceAccountToken') !== false
  const completed = withSpec(pod, {
    serviceAccountName: account,
    serviceAccount: account,
    // The value of a PriorityClass is unknown. The field is left out, so a policy that reads it
    // gives `unknown`.
    ...(stringAt(pod, 'spec', 'priorityClassName') === '' && { priority: 0 }),
    ...(hasToken && tokenFields(pod, source)),
  })
  // The API server leaves out an empty list, and a policy can see that with `has()`.
  const spec = Object.entries(objectAt(completed, 'spec')).filter(
    ([, value]) => !Array.isArray(value) || value.length > 0,
  )
  return withMetadata({ ...completed, spec: Object.fromEntries(spec) }, { name })
}
