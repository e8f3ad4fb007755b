import { getImages } from '../../policy/images.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CompiledException } from '../../policy/types.ts'
import type { Finding } from '../evaluation.ts'
import type { EngineRun } from '../instance.ts'

/** Names, in each failure, the exceptions that would have applied had they not ended. */
export function withEndedExceptions(
  findings: readonly Finding[],
  view: RequestView,
  { call, instance }: Pick<EngineRun, 'call' | 'instance'>,
): Finding[] {
  return findings.map((finding) => {
    if (finding.status !== 'fail' && finding.status !== 'error') return finding
    const now = instance.options.now()
    const ended = finding.prepared.policy.exceptions.flatMap((exception) => {
      const { name, expiresAt = now } = exception
      const hasEnded = expiresAt < now && (call.exceptions?.has(name) ?? true)
      if (!hasEnded || !wouldApply({ name, expiresAt }, finding, view)) return []
      const at = new Date(expiresAt).toISOString().replace('.000', '')
      return { name, remark: `exception ${name} ended at ${at}` }
    })
    if (ended.length === 0) return finding
    const endedExceptions = ended.map(({ name }) => name)
    return { ...finding, ended: ended.map(({ remark }) => remark), endedExceptions }
  })
}

function wouldApply(
  { name, expiresAt }: Required<Pick<CompiledException, 'name' | 'expiresAt'>>,
  { prepared, image, reasons }: Finding,
  view: RequestView,
): boolean {
  const exemption = prepared.exceptions?.about(view, expiresAt, new Set([name]))
  if (exemption?.status !== 'partial') return exemption?.status === 'skipped'
  const found = getImages(prepared, view)
  const failed = image === undefined ? reasons.map((each) => each.image) : [image]
  const images = failed.length === 0 && found.status === 'ok' ? found.all : failed
  return exemption.withValues.length > 0 || images.some(exemption.namesImage)
}
