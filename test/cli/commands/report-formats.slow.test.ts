import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { eventWith } from '#test/fakes/sink.ts'
import { documentsOf } from './report-formats-setup.ts'

describe('PolicyReports and OpenReports', () => {
  test('hold any text, as a key and as a value, for both versions of YAML', async () => {
    const odd = fc.constantFrom('e3', 'E-1', 'Null', 'a #b', 'a\u2028b', '<<x', 'k'.repeat(1024))
    await fc.assert(
      fc.property(fc.oneof(odd, fc.string({ unit: 'binary' }), fc.string()), (said) => {
        const properties = { [said]: said }
        const { text } = documentsOf('policyreport', [eventWith({ properties })])
        expect(text).not.toMatch(/[\u007f-\u009f\u2028\u2029]/)
        for (const version of ['1.1', '1.2'] as const) {
          const [document] = parseAllDocuments(text, { version })
          expect(document?.errors).toEqual([])
          expect(document?.toJS().results[0].properties).toMatchObject(properties)
        }
      }),
    )
  })
})
