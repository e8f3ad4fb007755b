import { getImages } from '../../policy/images.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CompiledException } from '../../policy/types.ts'
import type { Finding } from '../finding.ts'
import type { EngineRun } from '../instance.ts'

/** Names, in each failure, the exceptions that would have applied but for their expiry. */
export function withEndedExceptions(
  findings: readonly Finding[],
  view: RequestView,
  { call, instance }: Pick<EngineRun, 'call' | 'instance'>,
): Finding[] {
  return findings.map((finding) => {
    if (finding.status !== 'fail' && finding.status !== 'error') return finding
    const expired = listEndedExceptions(finding, view, instance.options.now(), call.exceptions)
    if (expired.length === 0) return finding
    const ended = expired.map(
      ({ name, expiresAt }) =>
        `exception ${name} expired at ${new Date(expiresAt).toISOString().replace('.000', '')}`,
    )
    return { ...finding, ended, endedExceptions: expired.map(({ name }) => name) }
  })
}

export type EndedException = Required<Pick<CompiledException, 'name' | 'expiresAt'>>

/** What has failed. Without an image or reasons, all images of the policy count. */
type Failure = Pick<Finding, 'prepared' | 'image' | 'reasons'>

/** The enabled exceptions of a policy that would have applied. `now` is epoch milliseconds. */
export function listEndedExceptions(
  failure: Failure,
  view: RequestView,
  now: number,
  enabled: ReadonlySet<string> | undefined,
): EndedException[] {
  return failure.prepared.policy.exceptions
    .map(({ name, expiresAt = now }) => ({ name, expiresAt }))
    .filter(({ name, expiresAt }) => expiresAt < now && (enabled?.has(name) ?? true))
    .filter((exception) => wouldApply(exception, failure, view))
}

function wouldApply(
  { name, expiresAt }: EndedException,
  { prepared, image, reasons }: Failure,
  view: RequestView,
): boolean {
  const exemption = prepared.exceptions?.about(view, expiresAt, new Set([name]))
  if (exemption?.status !== 'partial') return exemption?.status === 'skipped'
  const found = getImages(prepared, view)
  const failed = image === undefined ? reasons.map((each) => each.image) : [image]
  const images = failed.length === 0 && found.status === 'ok' ? found.all : failed
  return exemption.withValues.length > 0 || images.some(exemption.namesImage)
}
