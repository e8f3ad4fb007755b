import { readFileSync } from 'node:fs'
import path from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import formats from 'ajv-formats'
import { expect, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import {
  mixed,
  NO_LATEST,
  pod,
  rendered,
  sample,
  tainted,
} from '#test/shared/tools/scan/reports/samples.ts'

const SCHEMA = 'node_modules/@microsoft/sarif-multitool-ts/assets/sarif-2.1.0.schema.json'
const validate = formats
  .default(new Ajv2020({ strict: false, allErrors: true, unicodeRegExp: false }))
  .compile(JSON.parse(readFileSync(path.join(ROOT, SCHEMA), 'utf8')))

function errorsOf(sarif: string) {
  return validate(JSON.parse(sarif)) ? [] : validate.errors
}

test.each([
  ['every verdict', mixed],
  ['nothing at all', () => sample('', [])],
  ['several fields', () => sample(pod('a', '    - {name: b, image: "b:latest"}'), NO_LATEST)],
  ['odd names', async () => tainted(await mixed(), '\0\ud800 %<é>:[{0}](x)\n')],
])('the SARIF of a scan with %s fits the schema', async (_, scan) => {
  expect(errorsOf(await rendered('sarif', await scan()))).toEqual([])
})

test.each([
  ['"startLine":9', '"startLine":0'],
  ['"uri":"shop/', '"uri":"my shop/'],
])('the schema notices if %s becomes %s', async (right, wrong) => {
  expect(errorsOf((await rendered('sarif', await mixed())).replace(right, wrong))).toHaveLength(1)
})
