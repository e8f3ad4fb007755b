import type { Io } from '#cli/common/io.ts'
import { counted } from '#shared/numbers.ts'
import { jsonText, printable } from '#shared/text.ts'
import { getResourceName, isFinding, type Result, summarize } from './fold.ts'
import { findReasons } from './reasons.ts'

/** Formats a resource as `prod/shop/Deployment/web`, followed by any subresource. */
export function formatResource(result: Result): string {
  const { namespace, kind, subresource } = result.resource
  const parts = [result.cluster, namespace, kind, getResourceName(result), subresource]
  return parts.filter(Boolean).join('/')
}

/** Text output: a paragraph per failure, error or warning, then the totals. */
export function* renderText(io: Io, results: readonly Result[]): Generator<string> {
  const { bold, dim, red, yellow } = io.colors
  for (const result of results) {
    const { status, policy, action, message = '', images, time } = result
    if (!isFinding(result)) continue
    const paint = action === 'deny' ? red : yellow
    yield `${paint(status.padEnd(5))} ${bold(printable(formatResource(result)))}  ${printable(policy)}  ${dim(`${action}, ${printable(time)}`)}\n`
    if (message !== '') yield `      ${printable(message)}\n`
    for (const { image, verifiedBy } of images) {
      const by = verifiedBy.length > 0 ? `  verified by ${verifiedBy.join(', ')}` : ''
      yield `      ${dim(printable(`${image}${by}`))}\n`
      for (const reason of findReasons(result, image)) yield `        ${printable(reason)}\n`
    }
  }
  const summary = summarize(results)
  const counts = Object.entries(summary).map(([status, count]) => `${count} ${status}`)
  yield `${counted(results.length, 'result')}: ${counts.join(', ')}\n`
}

/** JSON: the summary and every result as the event it comes from. */
export function* renderJson(results: readonly Result[]): Generator<string> {
  yield `{"summary":${JSON.stringify(summarize(results))},"results":[`
  for (const [at, result] of results.entries()) {
    yield `${at === 0 ? '\n' : ',\n'}${jsonText(result)}`
  }
  yield '\n]}\n'
}
