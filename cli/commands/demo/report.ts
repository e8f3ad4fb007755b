import type { Io } from '#cli/common/io.ts'
import type { WebhookCall } from '#cli/emulators/apiserver/calls.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { wrap } from '#shared/tools/reports/terminal/layout.ts'
import { truncate } from '#shared/truncate.ts'
import { listImages } from './pod.ts'
import type { ScenarioResult, StepResult } from './scenario.ts'

/** How much to print: the heading, also each step, or also the request and response bodies. */
export type Detail = 'heading' | 'steps' | 'bodies'

const LABEL_CHARS = 12
const MIN_COLUMNS = 60

export function formatScenario(io: Io, result: ScenarioResult, detail: Detail): string {
  const { bold, dim, green, red } = io.colors
  const mark = result.ok ? green('✓') : red('✗')
  const heading = `${mark} ${bold(result.name)}  ${result.title}  ${dim(formatTime(result.ms))}\n`
  if (detail === 'heading') return heading
  const lines = result.steps.flatMap((step) => formatStep(io, step, detail === 'bodies'))
  return `${heading}${lines.join('\n')}\n\n`
}

function formatStep(io: Io, { sent, admission, checks }: StepResult, bodies: boolean): string[] {
  const { dim, green, red, yellow } = io.colors
  const width = Math.max(io.columns, MIN_COLUMNS) - LABEL_CHARS
  const row = (label: string, text: string | undefined, paint = (line: string) => line) => {
    if (!text) return []
    return wrap(bodies ? text : shortenDigests(text), width).map((line, index) =>
      paint((index === 0 ? `  ${label}` : '').padEnd(LABEL_CHARS) + line),
    )
  }
  const details = (body: object, patch: readonly JsonObject[] = []) => {
    const lines = bodies
      ? JSON.stringify(body, null, 2).split('\n')
      : patch.map((operation) => truncate(formatPatch(operation), width))
    return lines.map((line) => ' '.repeat(LABEL_CHARS) + dim(line))
  }
  const seal = admission.seal === undefined ? '' : ` · seal ${admission.seal}`
  const passed = checks.filter(({ holds }) => holds).map(({ what }) => what)
  return [
    ...row('sent', sent),
    ...admission.calls.flatMap((call) => [
      ...row(call.phase, formatCost(call) + (call.phase === 'validate' ? seal : '')),
      ...row('', call.failure),
      ...details({ request: call.request, response: call.response }, call.patch),
    ]),
    ...admission.imageReviews.flatMap((call) => [
      ...row('review', formatCost(call)),
      ...row('', call.failure),
      ...details({ spec: call.spec, status: call.status }),
    ]),
    ...(admission.allowed
      ? row('admitted', listImages(admission.object).join(', '), green)
      : row('denied', admission.message, red)),
    ...admission.warnings.flatMap((text) => row('warning', text, yellow)),
    ...row('✓', passed.join(', '), dim),
    ...checks.filter(({ holds }) => !holds).flatMap(({ what }) => row('✗', what, red)),
  ]
}

function formatCost({ ms, used }: Pick<WebhookCall, 'ms' | 'used'>): string {
  const requests = Object.entries(used).map(([name, count]) => `${name} ${count}`)
  return `${formatTime(ms)} · requests: ${requests.join(', ')}`
}

function formatPatch({ op, path, value }: JsonObject): string {
  if (value === undefined) return `${op} ${path}`
  const text = typeof value === 'string' ? value : stringifyJson(value)
  return `${op} ${path} = ${shortenDigests(text)}`
}

/** Keeps the first characters of each digest, which are enough to tell a scenario's images apart. */
function shortenDigests(text: string): string {
  return text.replaceAll(/(sha256[:-][0-9a-f]{8})[0-9a-f]+…?/g, '$1…')
}

function formatTime(ms: number): string {
  return ms < 10 ? `${ms.toFixed(1)} ms` : `${Math.round(ms)} ms`
}

/** Converts a result to the data that `--output json` and `yaml` print. */
export function toScenarioData({ steps, ...result }: ScenarioResult): object {
  const acts = steps.map(({ sent, checks, admission }) => {
    const { calls, imageReviews, object, ...verdict } = admission
    return {
      sent,
      checks,
      ...verdict,
      images: listImages(object),
      calls: calls.map(({ phase, ms, used, failure, patch, request, response }) => ({
        phase,
        ms,
        used,
        ...(failure !== undefined && { failure }),
        request,
        ...(response !== undefined && { response }),
        patch,
      })),
      ...(imageReviews.length > 0 && { imageReviews }),
    }
  })
  return { ...result, acts }
}
