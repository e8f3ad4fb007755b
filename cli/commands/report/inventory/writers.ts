import type { Io } from '#cli/common/io.ts'
import { counted } from '#shared/numbers.ts'
import { jsonText, printable } from '#shared/text.ts'
import { getRunningReference } from '#shared/tools/fleet/audit/pod.ts'
import { formatJsonItems, withLineEnds } from '#shared/tools/reports/chunks.ts'
import { writeCsvRow } from '#shared/tools/reports/csv.ts'
import { formatTime } from '../html/parts.ts'
import type { History, Place } from './types.ts'
import {
  describeChange,
  describeGap,
  describePods,
  describeScope,
  explainPlace,
  formatPeriod,
  formatState,
  getLabel,
  isBreakGlass,
  isUnverified,
  summarizeImages,
} from './words.ts'

/** Writes who used break-glass, a paragraph for each image, what was not seen, then the totals. */
export function* renderText(history: History, io: Io): Generator<string> {
  const { bold, dim, green, red, yellow } = io.colors
  const paint = (place: Place) => {
    const isBad = place.state === 'failing' || isBreakGlass(place)
    return (isBad ? red : isUnverified(place) ? yellow : green)(formatState(getLabel(place)))
  }
  if (history.breakGlass.length > 0) {
    yield `${bold('Break-glass')}\n`
    for (const each of history.breakGlass) {
      const when = formatTime(Date.parse(each.time), 'second')
      yield `  ${printable(`${each.cluster}/${each.namespace}`)}  ${dim(when)}\n`
      yield `    ${red(printable(describeChange(each)))}\n`
    }
    yield '\n'
  }
  for (const image of history.images) {
    yield `${bold(printable(getRunningReference(image)))}\n`
    for (const place of image.places) {
      const { cluster, namespace, kind, name, firstSeen, lastSeen } = place
      const facts = `${describePods(place)}, ${formatPeriod(firstSeen, lastSeen)}`
      yield `  ${printable([cluster, namespace, kind, name].join('/'))}  ${dim(facts)}\n`
      yield `    ${paint(place)}: ${printable(explainPlace(place))}\n`
    }
    yield '\n'
  }
  const { gaps, limits } = history
  yield `${bold('Not seen')}\n`
  for (const gap of gaps) yield `  ${yellow(printable(describeGap(gap)))}\n`
  for (const limit of limits) yield `  ${printable(limit)}\n`
  const scope = [...describeScope(history), counted(gaps.length, 'gap')].join(', ')
  yield `\n${summarizeImages(history)} (${printable(scope)})\n`
}

export function* renderJson({ images, ...head }: History): Generator<string> {
  yield `${jsonText(head).slice(0, -1)},"images":[\n`
  yield* withLineEnds(formatJsonItems(images))
  yield ']}\n'
}

const COLUMNS = [
  'type',
  'image',
  'digest',
  'cluster',
  'namespace',
  'kind',
  'name',
  'pods',
  'firstSeen',
  'lastSeen',
  'state',
  'policies',
  'signers',
  'exceptions',
  'message',
  'identities',
  'exceptionEnds',
  'exclusion',
  'isTagMoved',
  'user',
] as const

/** Gaps and limits are rows too, because the file is passed on without the command's messages. */
export function* renderCsv(history: History): Generator<string> {
  const { images, gaps, limits } = history
  const write = (
    row: { [Column in (typeof COLUMNS)[number]]?: string | number | true | undefined },
  ) => writeCsvRow(COLUMNS.map((column) => String(row[column] ?? '')))
  yield writeCsvRow(COLUMNS)
  for (const each of history.breakGlass) {
    const times = { firstSeen: each.time, lastSeen: each.time }
    yield write({ ...each, ...times, type: 'break-glass', message: describeChange(each) })
  }
  for (const { image, digest, places } of images) {
    for (const place of places) {
      const join = (member: 'policy' | 'signers' | 'identities' | 'exceptions', separator = ' ') =>
        [...new Set(place.policies.flatMap((each) => each[member] ?? []))].join(separator)
      const ends = new Map(
        place.policies.flatMap((each) => Object.entries(each.exceptionEnds ?? {})),
      )
      yield write({
        ...place,
        type: place.source,
        image,
        digest,
        policies: join('policy'),
        signers: join('signers'),
        exceptions: join('exceptions'),
        message: explainPlace(place),
        identities: join('identities', ' | '),
        exceptionEnds: [...ends].map(([name, end]) => `${name}=${end ?? 'never'}`).join(' '),
      })
    }
  }
  for (const { cluster, from, to, message } of gaps)
    yield write({ type: 'gap', cluster, firstSeen: from, lastSeen: to, message })
  const scope = `The report covers ${describeScope(history).join(', ')}.`
  for (const message of [scope, ...limits]) yield write({ type: 'limit', message })
}
