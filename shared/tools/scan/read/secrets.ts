import { toBase64, utf8 } from '../../../bytes.ts'
import type { ScanFile } from '../input.ts'
import type { ScanFinding, ScanReport } from '../report.ts'

/** Shorter values are not masked, because they occur so often that no message would be readable. */
const MIN_CHARS = 4

/** A shorter value is often part of an ordinary word, so it is masked only as a whole word. */
const DISTINCT_CHARS = 8

export function isBoolean(text: string): boolean {
  return text === 'true' || text === 'false'
}

export function canHide(value: string): boolean {
  return value.length >= MIN_CHARS && !isBoolean(value)
}

/** Returns a function that replaces these values in a text, in any case and also in base64. */
export function createHider(values: Iterable<string>, mask = '***'): (text: string) => string {
  const patterns = [...new Set(values)]
    .filter(canHide)
    .flatMap((value) => [value, toBase64(utf8(value))])
    .sort((a, b) => b.length - a.length)
    .map((value) => {
      const pattern = RegExp.escape(value)
      return value.length < DISTINCT_CHARS ? `(?<![a-z\\d])${pattern}(?![a-z\\d])` : pattern
    })
  if (patterns.length === 0) return (text) => text
  const any = new RegExp(patterns.join('|'), 'gi')
  return (text) => text.replaceAll(any, () => mask)
}

/** Masks the values that rendering has read from Secrets, wherever the report quotes them. */
export function hideSecrets(report: ScanReport, files: readonly ScanFile[]): ScanReport {
  const holders = files.flatMap(({ rendered }) => (rendered?.secrets?.length ? rendered : []))
  if (holders.length === 0) return report
  // A substituted variable can reach any finding, through a release or a policy's params, so these
  // values are masked in all findings.
  const shared = holders.flatMap(({ from, secrets = [] }) => (from.release ? [] : secrets))
  const hideShared = createHider(shared)
  const hideAll = createHider(holders.flatMap(({ secrets = [] }) => secrets))
  const releases = new Set(holders.map(({ from }) => from.release && from.name))
  const inMessage = <T extends { message: string }>(each: T, hide: typeof hideAll): T => ({
    ...each,
    message: hide(each.message),
  })
  return {
    ...report,
    objects: report.objects.map((object) => {
      const { renderedFrom: from, findings } = object
      const hide = from && releases.has(from.name) ? hideAll : hideShared
      return { ...object, findings: findings.map((each) => inFields(inMessage(each, hide), hide)) }
    }),
    faults: report.faults.map((each) => inMessage(each, hideAll)),
    notices: report.notices.map((each) => inMessage(each, hideShared)),
  }
}

function inFields(finding: ScanFinding, hide: (text: string) => string): ScanFinding {
  const fields = finding.fields.map(({ image, fix, ...field }) => {
    const value = fix?.type === 'set' ? String(fix.value) : ''
    return { ...field, image: image && hide(image), fix: hide(value) === value ? fix : undefined }
  })
  return { ...finding, fields }
}
