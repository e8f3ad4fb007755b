import type { Io } from '../common/io.ts'
import { type Result, resourceName, summaryOf } from './fold.ts'

/** Statuses that `--format text` lists; passes and skips are only counted. */
const LISTED: readonly Result['status'][] = ['fail', 'error', 'warn']

/** Formats a resource as `prod/shop/Deployment/web`, followed by any subresource. */
export function resourceText(result: Result): string {
  const { namespace, kind, subresource } = result.resource
  const parts = [result.cluster, namespace, kind, resourceName(result), subresource]
  return parts.filter(Boolean).join('/')
}

/** Text output: a paragraph per failure, error or warning, then the totals. */
export function* textLines(io: Io, results: readonly Result[]): Generator<string> {
  const { bold, dim, red, yellow } = io.colors
  for (const result of results) {
    const { status, policy, action, message = '', images, time } = result
    if (!LISTED.includes(status)) continue
    const paint = action === 'deny' ? red : yellow
    yield `${paint(status.padEnd(5))} ${bold(plain(resourceText(result)))}  ${plain(policy)}  ${dim(`${action}, ${time}`)}\n`
    if (message !== '') yield `      ${plain(message)}\n`
    for (const { image, verifiedBy } of images) {
      const by = verifiedBy.length > 0 ? `  verified by ${verifiedBy.join(', ')}` : ''
      yield `      ${dim(plain(`${image}${by}`))}\n`
    }
  }
  const summary = summaryOf(results)
  const counts = Object.entries(summary).map(([status, count]) => `${count} ${status}`)
  yield `${results.length} results: ${counts.join(', ')}\n`
}

/** Blanks out control and format characters, because Pod authors control parts of messages. */
function plain(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]+/gu, ' ')
}

/** JSON: the summary and every result as the event it comes from. */
export function* jsonLines(results: readonly Result[]): Generator<string> {
  yield `{"summary":${JSON.stringify(summaryOf(results))},"results":[`
  for (const [at, result] of results.entries()) {
    yield `${at === 0 ? '\n' : ',\n'}${JSON.stringify(result)}`
  }
  yield '\n]}\n'
}
