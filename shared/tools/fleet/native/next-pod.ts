import type { JsonObject } from '../../../json.ts'
import type { Made } from '../audit/templates/mutations.ts'
import { createNextPod } from '../audit/templates/next-pod.ts'
import type { NativeAdmission } from './admission.ts'

/** What a controller sends, and the Job as it is stored before that Pod is sent. */
export interface Origin {
  pod: JsonObject
  job?: { sent: JsonObject; stored: JsonObject } | undefined
}

/** Applies the MutatingAdmissionPolicies alone, as happens while no webhook changes anything. */
export function mutateNatively(
  native: NativeAdmission | undefined,
  sent: Made,
  kind: string,
): Made {
  if (!native?.hasMutations) return sent
  const job = sent.job && native.mutate(sent.job, kind).finish().object
  const { pod } = toOrigin(sent, job)
  return { pod: native.mutate(pod, kind).finish().object, job }
}

/** A Job's Pod is made from the stored Job, which admission may have changed. */
export function toOrigin(sent: Made, stored: JsonObject | undefined): Origin {
  if (sent.job === undefined || stored === undefined) return { pod: sent.pod }
  const pod = stored === sent.job ? sent.pod : createNextPod(stored).pod
  return { pod, job: { sent: sent.job, stored } }
}
