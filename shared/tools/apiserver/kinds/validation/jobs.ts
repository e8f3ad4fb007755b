import { utf8Length } from '../../../../cel/code-points.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonValue } from '../../../../json.ts'
import { matchesLabels } from '../../../../policy/selector.ts'
import { describeDifferences } from '../strategy/differences.ts'
import { jobLabels } from '../strategy/workloads.ts'
import type { KindCheck, ObjectField, TextRule } from './field.ts'
import { checkFailurePolicy, checkSuccessPolicy, shownPolicy } from './job-policies.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from './names.ts'
import { checkTemplate } from './pod/spec.ts'
import { quoted, sortedMap } from './printed.ts'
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
const MAX_MANAGER_BYTES = 63
const MAX_INDEXES = 100_000

const URL_PATH = "[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+"
const urlPathErrors: TextRule = (path) =>
  new RegExp(`^${URL_PATH}$`).test(path)
    ? []
    : [`Invalid path (regex used for validation is '${URL_PATH}')`]

export const checkJob: KindCheck = (job, old, { cluster }) => {
  const spec = job.at('spec')
  const selector = spec.at('selector')
  if (selector.isSet && !spec.at('manualSelector').isFilled) checkGenerated(job, old)
  checkJobSpec(spec, cluster.minor)
  if (!selector.isSet) selector.missing()
  if (selector.passes(() => checkSelector(selector))) checkSelects(spec)
  checkHostNames(job.at('metadata').at('name'), spec)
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
  if (spec.has('managedBy')) checkManager(spec.at('managedBy'))
  const mode = spec.at('completionMode')
  mode.ifSet?.oneOf('NonIndexed', 'Indexed')
  if (mode.text === 'Indexed') checkIndexed(spec)
  if (!mode.isSet || mode.text === 'NonIndexed') {
    for (const name of ['backoffLimitPerIndex', 'maxFailedIndexes'])
      spec.at(name).ifSet?.invalid('requires indexed completion mode')
  }
  const hasPolicy = spec.has('podFailurePolicy')
  if (hasPolicy) checkFailurePolicy(spec)
  if (spec.has('successPolicy')) checkSuccessPolicy(spec)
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

/** `example.com/controller`. */
function checkManager(manager: ObjectField): void {
  const [, domain, path = ''] = /^([^/]+)\/(.+)$/s.exec(manager.text) ?? []
  if (domain === undefined)
    manager.require()?.invalid('must be a domain-prefixed path (such as "acme.io/foo")')
  else {
    manager.satisfies(dnsSubdomainErrors, domain)
    manager.satisfies(urlPathErrors, path)
  }
  if (utf8Length(manager.text) > MAX_MANAGER_BYTES) manager.tooLong(MAX_MANAGER_BYTES)
}

function checkIndexed(spec: ObjectField): void {
  const [completions, parallelism] = [spec.at('completions'), spec.at('parallelism')]
  const failed = spec.at('maxFailedIndexes')
  const atMost = (field: ObjectField, most: number, when = '') => {
    if (field.number > most) field.invalid(`must be less than or equal to ${most}${when}`)
  }
  if (!completions.isSet) completions.missing('when completion mode is Indexed')
  atMost(parallelism, MAX_INDEXES, ' when completion mode is Indexed')
  if (completions.isSet && failed.number > completions.number)
    failed.ifSet?.invalid('must be less than or equal to completions')
  atMost(failed, MAX_INDEXES)
  if (completions.number <= MAX_INDEXES || !spec.has('backoffLimitPerIndex')) return
  if (!failed.isSet) failed.missing(`must be specified when completions is above ${MAX_INDEXES}`)
  const when = ` when completions are above ${MAX_INDEXES} and used with backoff limit per index`
  for (const field of [parallelism, failed]) atMost(field, MAX_INDEXES / 10, when)
}

/** The Pods of an indexed Job have its name and their index as their host name. */
function checkHostNames(name: ObjectField, spec: ObjectField): void {
  const count = spec.at('completionMode').text === 'Indexed' ? spec.at('completions').number : 0
  const last = `${name.text}-${count - 1}`
  if (count > 0 && dnsLabelErrors(last).length > 0)
    name.invalid(`will not able to create pod with invalid DNS label: ${last}`)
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
  if (describeDifferences(fixed(before.at('template')), fixed(spec.at('template'))))
    spec.at('template').invalid('field is immutable')
  for (const name of IMMUTABLE) {
    const field = spec.at(name)
    field.immutable(before.at(name), name.endsWith('Policy') ? shownPolicy(field) : field.value)
  }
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

interface Column {
  least: number
  most: number
  names?: readonly string[]
}

const COLUMNS: readonly Column[] = [
  { least: 0, most: 59 },
  { least: 0, most: 23 },
  { least: 1, most: 31 },
  { least: 1, most: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  { least: 0, most: 6, names: 'sun mon tue wed thu fri sat'.split(' ') },
]
const DESCRIPTOR = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$/
const INTERVAL = /^@every [+-]?(0|((\d+(\.\d*)?|\.\d+)([nuµμm]?s|m|h))+)$/

/** The first thing that is wrong with a cron schedule. */
function scheduleErrors(written: string): string[] {
  const schedule = written.replace(/^(CRON_)?TZ=\S*\s+/, '')
  if (schedule.startsWith('@every '))
    return INTERVAL.test(schedule) ? [] : [`failed to parse duration ${schedule}`]
  if (schedule.startsWith('@'))
    return DESCRIPTOR.test(schedule) ? [] : [`unrecognized descriptor: ${schedule}`]
  const fields = schedule.match(/\S+/g) ?? []
  if (fields.length !== COLUMNS.length)
    return [`expected exactly 5 fields, found ${fields.length}: [${fields.join(' ')}]`]
  const errors = COLUMNS.flatMap((column, index) =>
    (fields[index]?.match(/[^,]+/g) ?? []).flatMap((range) => rangeError(range, column) ?? []),
  )
  return errors.slice(0, 1)
}

function rangeError(range: string, { least, most, names = [] }: Column): string | undefined {
  const [span = '', ...steps] = range.split('/')
  const numeric = (text: string) =>
    names.includes(text.toLowerCase()) ? `${least + names.indexOf(text.toLowerCase())}` : text
  const ends = /^[*?](-|$)/.test(span) ? [] : span.split('-').map(numeric)
  const word = [...ends, ...steps].find((text) => !/^\+?\d+$/.test(text))
  if (word !== undefined)
    return `failed to parse int from ${word}: strconv.Atoi: parsing ${quoted(word)}: invalid syntax`
  if (ends.length > 2) return `too many hyphens: ${range}`
  if (steps.length > 1) return `too many slashes: ${range}`
  const [start = least, end = steps.length > 0 ? most : start] = ends.map(Number)
  if (start < least) return `beginning of range (${start}) below minimum (${least}): ${range}`
  if (end > most) return `end of range (${end}) above maximum (${most}): ${range}`
  if (start > end) return `beginning of range (${start}) beyond end of range (${end}): ${range}`
  return Number(steps[0]) === 0 ? `step of range should be a positive number: ${range}` : undefined
}
