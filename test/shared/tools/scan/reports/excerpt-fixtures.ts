import { expect } from 'vitest'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { BROKEN, check, pod, rendered, sample } from './samples.ts'

export const object = (kind: string, rest: string) =>
  `apiVersion: v1\nkind: ${kind}\nmetadata: {name: a}\n${rest}\n`

export const container = (lines: string) => pod('a', lines.replaceAll(/^/gm, '      '))

export const each = (condition: string) => `object.spec.containers.all(c, ${condition})`

export const NO_LITERAL = each('c.env.all(e, !has(e.value))')

/** Expects that no format shows `hunter2` when this expression fails the manifest. */
export async function expectHidden(text: string, expression: string): Promise<void> {
  const scan = await sample(text, [check('p', expression, 'no', '*')])
  expect(scan.report.exitCode).toBe(text === BROKEN ? 2 : 1)
  for (const format of REPORT_FORMATS) {
    expect(await rendered(format, scan, { detail: 'verbose' }), format).not.toContain('hunter2')
  }
}
