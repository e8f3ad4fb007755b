import type { JsonValue } from '../../../json.ts'
import { matchesLabels } from '../../../policy/selector.ts'
import { objectAt } from '../../fields.ts'
import { differences } from '../strategy/differences.ts'
import { jobLabels } from '../strategy/workloads.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { checkTemplate } from './pod/spec.ts'
import { sortedMap } from './printed.ts'
import { scheduleErrors } from './schedule.ts'
import { checkSelector, checkSelects, shownSelector, validateLabelSelector } from './selector.ts'

const COUNTS = [
  'parallelism',
  'completions',
  'activeDeadlineSeconds',
  'backoffLimit',
  'ttlSecondsAfterFinished',
  'backoffLimitPerIndex',
  'maxFailedIndexes',
]
const IMMUTABLE = [
  'completionMode',
  'podFailurePolicy',
  'backoffLimitPerIndex',
  'managedBy',
  'successPolicy',
]
/** The controller appends 11 characters to name a Job, and that name becomes a label value. */
const MAX_CRON_JOB_NAME = 52

export const checkJob: KindCheck = (job, old, { cluster }) => {
  const spec = job.at('spec')
  const selector = spec.at('selector')
  if (selector.isSet && !spec.at('manualSelector').isFilled) checkGenerated(job, old)
  checkJobSpec(spec, cluster.minor)
  if (!selector.isSet) selector.missing()
  if (selector.passes(() => checkSelector(selector))) checkSelects(spec)
  if (old.isSet) checkJobUpdate(spec, old)
}

function checkGenerated(job: ObjectField, old: ObjectField): void {
  const labelsOf = (each: ObjectField) => each.at('spec').at('template').at('metadata').at('labels')
  const [labels, selector] = [labelsOf(job), job.at('spec').at('selector')]
  const expected = jobLabels(job.at('metadata').at('name').text, job.at('metadata').at('uid').text)
  for (const [key, value] of Object.entries(expected)) {
    const label = labels.key(key)
    // Jobs from before the prefixed labels do not need them.
    if (label.text === value || (old.isSet && !labelsOf(old).has(key))) continue
    if (label.isSet) label.invalid(`must be '${value}'`, sortedMap(labels.value))
    else label.missing(`must be '${value}'`)
  }
  const written = objectAt(selector.value)
  if (validateLabelSelector(written, '').length === 0 && !matchesLabels(written, expected)) {
    selector.invalid('`selector` not auto-generated', shownSelector(selector))
  }
}

function checkJobSpec(spec: ObjectField, minor: number): void {
  for (const name of COUNTS) spec.at(name).nonNegative()
  if (spec.has('maxFailedIndexes') && !spec.has('backoffLimitPerIndex'))
    spec.at('backoffLimitPerIndex').missing('when maxFailedIndexes is specified')
  const mode = spec.at('completionMode')
  mode.ifSet?.oneOf('NonIndexed', 'Indexed')
  if (mode.text === 'Indexed' && !spec.has('completions'))
    spec.at('completions').missing('when completion mode is Indexed')
  if (!mode.isSet || mode.text === 'NonIndexed') {
    for (const name of ['backoffLimitPerIndex', 'maxFailedIndexes'])
      spec.at(name).ifSet?.invalid('requires indexed completion mode')
  }
  const hasPolicy = spec.has('podFailurePolicy')
  spec
    .at('podReplacementPolicy')
    .ifSet?.oneOf('Failed', ...(hasPolicy ? [] : ['TerminatingOrFailed']))
  checkTemplate(spec.at('template'), minor)
  const restart = spec.at('template').at('spec').at('restartPolicy')
  if (restart.text === 'Always') restart.missing('valid values: "OnFailure", "Never"')
  else if (restart.text === 'OnFailure' && hasPolicy)
    restart.invalid('only "Never" is supported when podFailurePolicy is specified')
  else restart.oneOf('OnFailure', 'Never')
}

function checkJobUpdate(spec: ObjectField, old: ObjectField): void {
  const before = old.at('spec')
  const completions = spec.at('completions')
  if (spec.at('completionMode').text !== 'Indexed') completions.immutable(before.at('completions'))
  else if (
    !completions.equals(before.at('completions')) &&
    !completions.equals(spec.at('parallelism'))
  ) {
    completions.ifSet?.invalid('can only be modified in tandem with spec.parallelism')
  }
  spec.at('selector').immutable(before.at('selector'), shownSelector(spec.at('selector')))
  const isWaiting = before.at('suspend').isFilled && !old.at('status').has('startTime')
  const fixed = ({ value }: ObjectField) => (isWaiting ? withoutScheduling(value) : value)
  if (differences(fixed(before.at('template')), fixed(spec.at('template'))))
    spec.at('template').invalid('field is immutable')
  for (const name of IMMUTABLE) spec.at(name).immutable(before.at(name))
}

/** A queue may decide where a Job runs before it starts it. */
function withoutScheduling(template: JsonValue): JsonValue {
  const affinity = { ...objectAt(template, 'spec', 'affinity'), nodeAffinity: null }
  return {
    ...objectAt(template, 'spec'),
    affinity,
    nodeSelector: null,
    tolerations: null,
    schedulingGates: null,
  }
}

export const checkCronJob: KindCheck = (object, old, { cluster }) => {
  const spec = object.at('spec')
  const schedule = spec.at('schedule')
  schedule.require()?.satisfies(scheduleErrors)
  if (schedule.text.includes('TZ') && !old.at('spec').at('schedule').text.includes('TZ')) {
    schedule.invalid('cannot use TZ or CRON_TZ in schedule, use timeZone field instead')
  }
  spec.at('startingDeadlineSeconds').nonNegative()
  const zone = spec.at('timeZone')
  if (!zone.equals(old.at('spec').at('timeZone'))) zone.ifSet?.satisfies(timeZoneErrors)
  spec.at('concurrencyPolicy').oneOf('Allow', 'Forbid', 'Replace')
  const job = spec.at('jobTemplate').at('spec')
  checkJobSpec(job, cluster.minor)
  job
    .at('selector')
    .ifSet?.invalid('`selector` will be auto-generated', shownSelector(job.at('selector')))
  job.at('manualSelector').ifFilled?.unsupported(['nil', 'false'])
  for (const name of ['successfulJobsHistoryLimit', 'failedJobsHistoryLimit'])
    spec.at(name).nonNegative()
  const name = object.at('metadata').at('name')
  if (!old.isSet && name.text.length > MAX_CRON_JOB_NAME)
    name.invalid(`must be no more than ${MAX_CRON_JOB_NAME} characters`)
}

function timeZoneErrors(timeZone: string): string[] {
  if (timeZone === '') return ['timeZone must be nil or non-empty string']
  const unknown = [`unknown time zone ${timeZone}`]
  try {
    const known = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
    // Unlike Go, JavaScript takes offsets, and names in any case.
    const isMiscased = known !== timeZone && known.toLowerCase() === timeZone.toLowerCase()
    return isMiscased || /^[+-]/.test(timeZone) ? unknown : []
  } catch (thrown) {
    if (thrown instanceof RangeError) return unknown
    throw thrown
  }
}
