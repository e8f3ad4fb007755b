import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import {
  type ReportFormat,
  type ReportSettings,
  renderReport,
} from '#shared/tools/scan/reports/formats.ts'
import { about, binding, policy, scanned } from '../scanned.ts'

export interface Sample {
  report: ScanReport
  files: ReportSettings['files']
}

export function pod(name: string, spec = '', namespace = 'shop'): string {
  return `apiVersion: v1
kind: Pod
metadata: {name: ${name}, namespace: ${namespace}}
spec:
  containers:
    - name: app
      image: nginx:latest
${spec}
`
}

export function check(name: string, expression: string, message: string, resource = 'pods') {
  return policy(name, [], { ...about([resource]), validations: [{ expression, message }] })
}

export const PRIVILEGED = '      securityContext:\n        privileged: true'
export const NO_PRIVILEGE = {
  ...check(
    'no-privilege',
    'object.spec.containers.all(c, !has(c.securityContext) || c.securityContext.privileged == false)',
    'containers must not be privileged',
  ),
  metadata: {
    name: 'no-privilege',
    labels: { controlId: 'C-0057' },
    annotations: { controlUrl: 'https://example.com/c 57|%' },
  },
}
export const NO_LATEST = [
  check('no-latest', "object.spec.containers.all(c, !c.image.endsWith(':latest'))", 'pin the tag'),
  binding('no-latest', { validationActions: ['Warn'] }),
]
export const BY_USER = check('by-user', "request.userInfo.username == 'ci'", 'only CI may deploy')
export const UNUSED = check('unused', 'false', 'no Services', 'services')
export const SUPPRESSION = '# countersign-ignore no-privilege until=2026-06-30 needs the GPU\n'
export const BROKEN = 'password: [hunter2\n'

export async function sample(
  texts: string | Record<string, string>,
  policies: object[],
  more: Partial<ScanInput> = {},
): Promise<Sample> {
  const named = typeof texts === 'string' ? { 'app.yaml': texts } : texts
  const files = Object.entries(named).map(([name, text]) => ({ name, text }))
  return { files, report: await scanned(named, policies, more) }
}

/** Every verdict, an error and a notice. */
export function mixed(): Promise<Sample> {
  const texts = {
    'shop/web.yaml': `${pod('web', PRIVILEGED)}---\n${pod('cart')}`,
    'lab/gpu.yaml': SUPPRESSION + pod('gpu', PRIVILEGED, 'lab'),
    'broken.yaml': BROKEN,
  }
  return sample(texts, [NO_PRIVILEGE, ...NO_LATEST, BY_USER, UNUSED])
}

/** The same scan with `text` in front of every name and message. */
export function tainted(clean: Sample, text: string): Sample {
  const keys = /^(name|namespace|kind|file|policy|control|message|reason|check|url)$/
  const copy: Sample = JSON.parse(JSON.stringify(clean), (key, value) =>
    keys.test(key) ? text + value : value,
  )
  // The reasons of the coverage are a fixed set, and never come from the input.
  return { ...copy, report: { ...copy.report, coverage: clean.report.coverage } }
}

/** The same scan with copies of its objects under other names. */
export function multiplied({ report, files }: Sample, times: number): Sample {
  const objects = Array.from({ length: times }, (_, copy) =>
    report.objects.map((object) => ({ ...object, name: `${object.name}-${copy}` })),
  )
  return { files, report: { ...report, objects: objects.flat() } }
}

export async function chunksOf(
  format: ReportFormat,
  { report, files }: Sample,
  more: Partial<ReportSettings> = {},
): Promise<string[]> {
  const settings = { files, version: '1.2.3', now: Date.UTC(2026, 0, 1), ...more }
  return [...(await renderReport(format, report, settings))]
}

export async function rendered(...request: Parameters<typeof chunksOf>): Promise<string> {
  return (await chunksOf(...request)).join('')
}
