import type { Io } from '#cli/common/io.ts'
import { cut, wrap } from '#cli/common/wrap.ts'
import type { WebhookCall } from '#cli/emulators/apiserver/calls.ts'
import type { ImagePolicyWebhookCall } from '#cli/emulators/apiserver/image-review.ts'
import type { Admission } from '#cli/emulators/apiserver/server.ts'
import { type JsonObject, type JsonValue, stringifyJson } from '#shared/json.ts'
import { imagesOf } from './pod.ts'
import type { Act, Played } from './scenario.ts'

/** How wide the text may be, and whether whole bodies are shown. */
export interface TextOptions {
  columns: number
  verbose: boolean
}

type Paint = (text: string) => string

const INDENT = '  '
const LABEL_CHARS = 10
const MIN_COLUMNS = 60

/** One played scenario as text: what was sent, each call with its patch, the verdict, the message and the time. */
export function scenarioText(io: Io, played: Played, layout: TextOptions): string {
  const { bold, dim, green, red } = io.colors
  const mark = played.ok ? green('✓') : red('✗')
  const heading = `${mark} ${bold(played.name)}  ${played.title}  ${dim(time(played.ms))}`
  return [heading, ...played.acts.flatMap((act) => actLines(io, act, layout)), '', ''].join('\n')
}

function actLines(io: Io, { sent, admission, checks }: Act, layout: TextOptions): string[] {
  const { dim, green, red, yellow } = io.colors
  const verdict = admission.allowed
    ? labelled('admitted', imagesOf(admission.object).join(', '), layout, green)
    : labelled('denied', admission.message, layout, red)
  const proven = checks.filter(({ holds }) => holds).map(({ what }) => what)
  return [
    ...labelled('sent', sent, layout),
    ...admission.calls.flatMap((call) => callLines(io, call, admission.seal, layout)),
    ...admission.imageReviews.flatMap((call) => reviewLines(io, call, layout)),
    ...verdict,
    ...admission.warnings.flatMap((text) => labelled('warning', text, layout, yellow)),
    ...(proven.length > 0 ? labelled('✓', proven.join(', '), layout, dim) : []),
    ...checks.filter(({ holds }) => !holds).flatMap(({ what }) => labelled('✗', what, layout, red)),
  ]
}

function callLines(
  io: Io,
  call: WebhookCall,
  seal: string | undefined,
  layout: TextOptions,
): string[] {
  const requests = Object.entries(call.used).map(([name, count]) => `${name} ${count}`)
  const opened = call.phase === 'validate' && seal !== undefined ? [`seal ${seal}`] : []
  const summary = [time(call.ms), `requests: ${requests.join(', ')}`, ...opened].join(' · ')
  const details = layout.verbose
    ? bodyLines(call)
    : call.patch.map((one) => patchText(one, textWidth(layout)))
  return [
    ...labelled(call.phase, summary, layout),
    ...(call.failure === undefined ? [] : labelled('', call.failure, layout)),
    ...details.map((line) => INDENT + ' '.repeat(LABEL_CHARS) + io.colors.dim(line)),
  ]
}

function reviewLines(io: Io, call: ImagePolicyWebhookCall, layout: TextOptions): string[] {
  const requests = Object.entries(call.used).map(([name, count]) => `${name} ${count}`)
  const { spec, status } = call
  const details = layout.verbose ? JSON.stringify({ spec, status }, null, 2).split('\n') : []
  return [
    ...labelled('review', `${time(call.ms)} · requests: ${requests.join(', ')}`, layout),
    ...(call.failure === undefined ? [] : labelled('', call.failure, layout)),
    ...details.map((line) => INDENT + ' '.repeat(LABEL_CHARS) + io.colors.dim(line)),
  ]
}

/** The whole request and the whole answer. */
function bodyLines({ request, response }: WebhookCall): string[] {
  return JSON.stringify({ request, response }, null, 2).split('\n')
}

/** Formats a patch operation on one line, truncated to `room` if it has a value. */
function patchText(operation: JsonObject, room: number): string {
  const place = `${operation.op} ${'from' in operation ? `${operation.from} → ` : ''}${operation.path}`
  return 'value' in operation ? cut(`${place} = ${valueText(operation.value)}`, room) : place
}

function valueText(value: JsonValue): string {
  return shortened(typeof value === 'string' ? value : stringifyJson(value))
}

/** Digests to their first characters, which is enough to tell the few of a scenario apart. */
function shortened(text: string): string {
  return text.replaceAll(/(sha256[:-][0-9a-f]{8})[0-9a-f]+…?/g, '$1…')
}

/** Text under a label, wrapped at the layout's width with the following lines indented. */
function labelled(
  label: string,
  text: string,
  layout: TextOptions,
  paint: Paint = (line) => line,
): string[] {
  return wrap(layout.verbose ? text : shortened(text), textWidth(layout)).map(
    (line, index) => INDENT + paint((index === 0 ? label : '').padEnd(LABEL_CHARS) + line),
  )
}

function textWidth(layout: TextOptions): number {
  return Math.max(layout.columns, MIN_COLUMNS) - INDENT.length - LABEL_CHARS
}

function time(ms: number): string {
  return ms < 10 ? `${ms.toFixed(1)} ms` : `${Math.round(ms)} ms`
}

/** What `--output json` and `yaml` print for one admission. */
export function admissionData(admission: Admission): object {
  const { calls, imageReviews, object, ...verdict } = admission
  return {
    ...verdict,
    images: imagesOf(object),
    calls: calls.map(({ phase, ms, used, failure, patch, request, response }) => ({
      phase,
      ms,
      used,
      ...(failure === undefined ? {} : { failure }),
      request,
      ...(response === undefined ? {} : { response }),
      patch,
    })),
    ...(imageReviews.length > 0 && { imageReviews }),
  }
}
