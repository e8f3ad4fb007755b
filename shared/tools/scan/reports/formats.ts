import type { ScannedObject, ScanReport } from '../report.ts'
import type { ReportSettings } from './common/settings.ts'

export type { ReportSettings }

export const REPORT_FORMATS = [
  'text',
  'json',
  'sarif',
  'junit',
  'github',
  'policyreport',
  'markdown',
  'html',
] as const

export type ReportFormat = (typeof REPORT_FORMATS)[number]

type Renderer = (report: ScanReport, settings: ReportSettings) => Iterable<string>

const RENDERERS: Readonly<Record<ReportFormat, () => Promise<Renderer>>> = {
  text: async () => (await import('./text/report.ts')).renderText,
  json: async () => (await import('./json.ts')).renderJson,
  sarif: async () => (await import('./sarif.ts')).renderSarif,
  junit: async () => (await import('./junit.ts')).renderJunit,
  github: async () => (await import('./github.ts')).renderGithub,
  policyreport: async () => (await import('./policy-report.ts')).renderPolicyReports,
  markdown: async () => (await import('./markdown.ts')).renderMarkdown,
  html: async () => (await import('./html/page.ts')).renderHtml,
}

/** The report in chunks of whole lines, which are made as they are read, and can be read once. */
export async function renderReport(
  format: ReportFormat,
  report: ScanReport,
  settings: ReportSettings,
): Promise<Iterable<string>> {
  // JSON keeps the API server's messages word for word.
  const objects = format === 'json' ? report.objects : report.objects.map(usePlainWords)
  return (await RENDERERS[format]())({ ...report, objects }, settings)
}

function usePlainWords(object: ScannedObject): ScannedObject {
  const { findings, skipped } = object
  if (!findings.some((each) => each.plainMessage) && !skipped.some((each) => each.plainReason))
    return object
  return {
    ...object,
    findings: findings.map(({ plainMessage, ...each }) => ({
      ...each,
      message: plainMessage ?? each.message,
    })),
    skipped: skipped.map(({ plainReason, ...each }) => ({
      ...each,
      reason: plainReason ?? each.reason,
    })),
  }
}
