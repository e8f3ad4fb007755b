import { expect, test } from 'vitest'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { policy } from '../scanned.ts'
import { pod, rendered, sample } from './samples.ts'

const failing = (expression: string) =>
  sample(pod('a'), [policy('p', 'variables.v', { variables: [{ name: 'v', expression }] })])

test.each([
  ['object.missing == 1', 'no such key: missing', 'no such key: missing'],
  ['object.metadata > 1', 'no such overload: _>_', 'cannot apply'],
  ['object.kind.all(c, true)', "got 'types.String', expected", 'cannot loop over string'],
  ['object.kind || false', 'no such overload', 'a value has the wrong type'],
])("only JSON has the API server's words for an error in %s", async (expression, server, plain) => {
  const scan = await failing(expression)
  for (const format of REPORT_FORMATS) {
    const text = (await rendered(format, scan)).replaceAll(/\s+/g, ' ')
    expect(text.includes('composited'), format).toBe(format === 'json')
    expect(text, format).toContain(format === 'json' ? server : `variable v: ${plain}`)
  }
})
