import { fieldAt, getName, objectAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject } from '../../../../json.ts'
import { type Preparation, withValue } from './edit.ts'

const JOB_UID_LABEL = 'batch.kubernetes.io/controller-uid'
export const TEMPLATE_GENERATION = 'deprecated.daemonset.template.generation'

/** The labels that tie Pods to their Job. */
export function jobLabels(name: string, uid: string): Record<string, string> {
  return {
    'controller-uid': uid,
    'job-name': name,
    [JOB_UID_LABEL]: uid,
    'batch.kubernetes.io/job-name': name,
  }
}

/** Generates the selector. Labels that were written stay, and fail validation if they differ. */
export function createJob(job: JsonObject): JsonObject {
  if (fieldAt(job, 'spec', 'manualSelector')) return job
  const uid = stringAt(job, 'metadata', 'uid')
  const written = objectAt(job, 'spec', 'template', 'metadata', 'labels')
  const labels = { ...jobLabels(getName(job), uid), ...written }
  const selected = { [JOB_UID_LABEL]: uid, ...objectAt(job, 'spec', 'selector', 'matchLabels') }
  const result = withValue(
    withValue(job, 'spec.template.metadata.labels', labels),
    'spec.selector.matchLabels',
    selected,
  )
  // Defaulting gives a Job without labels the very map of its template, so both gain the new ones.
  return fieldAt(job, 'metadata', 'labels') === written ? withMetadata(result, { labels }) : result
}

/** Counts the changes of the template in an annotation. */
export const prepareDaemonSet: Preparation = (object, { oldObject }) => {
  // What is no number is left for validation to refuse.
  const written = fieldAt(object, 'metadata', 'annotations', TEMPLATE_GENERATION) ?? 0
  if (!/^[+-]?\d+$/.test(`${written}`)) return object
  const templateOf = (each: JsonObject) => objectAt(each, 'spec', 'template')
  const count =
    Number(stringAt(oldObject ?? object, 'metadata', 'annotations', TEMPLATE_GENERATION)) || 0
  const isChanged = oldObject !== null && !isJsonEqual(templateOf(object), templateOf(oldObject))
  const next = Math.max(1, isChanged ? count + 1 : count)
  const annotations = {
    ...objectAt(object, 'metadata', 'annotations'),
    [TEMPLATE_GENERATION]: `${next}`,
  }
  return withMetadata(object, { annotations })
}

/** Sets up the sharing that `createJob` looks for, and keeps it when a Job is defaulted again. */
export function withSharedLabels(defaulted: JsonObject, written: JsonObject): JsonObject {
  if (fieldAt(written, 'metadata', 'labels') && !sharesLabels(written)) return defaulted
  return withMetadata(defaulted, {
    labels: fieldAt(defaulted, 'spec', 'template', 'metadata', 'labels'),
  })
}

/** The API server decodes a patched Job anew, which ends the sharing. Our decoder keeps the same map. */
export function withOwnLabels(job: JsonObject): JsonObject {
  return sharesLabels(job)
    ? withMetadata(job, { labels: { ...objectAt(job, 'metadata', 'labels') } })
    : job
}

function sharesLabels(job: JsonObject): boolean {
  const labels = fieldAt(job, 'metadata', 'labels')
  return isJsonObject(labels) && labels === fieldAt(job, 'spec', 'template', 'metadata', 'labels')
}
