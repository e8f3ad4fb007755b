import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import {
  chainsawTest,
  EXCEPTION,
  kustomization,
  kyvernoTest,
  LISTED,
  POD,
  project,
  rule,
  TEST_EXCEPTION,
  TESTS,
} from './folders.ts'

const CONFIG = '--config @countersign.yaml'
const READY = { ...rule('a'), spec: undefined, status: { ready: true } }
const FOLDER = {
  ...LISTED,
  ...TESTS,
  'tests/chainsaw-test.yaml': chainsawTest({ assert: { file: 'ready.yaml' } }),
  'tests/ready.yaml': [READY],
}
const OUTSIDE = {
  '../whole/kyverno-test.yaml': kyvernoTest({
    policies: ['../policies'],
    resources: ['../pod.yaml'],
  }),
  '../more.yaml': [rule('more')],
}

describe.each([
  ['lint', 0, '1 policy: no errors, 0 warnings'],
  ['lint @policies', 0, '1 policy: no errors, 0 warnings'],
  ['lint @policies/a.yaml @policies/tests/pod.yaml', 0, '1 policy: no errors, 0 warnings'],
  ['test @whole', 0, '1 passed'],
  ['simulate -f @pod.yaml --offline', 1, 'Policy a failed'],
  ['simulate -f @pod.yaml -f @more.yaml --offline', 1, 'Policy a failed'],
  ['scan @pod.yaml', 1, 'policy: a,'],
  ['audit -f @pod.yaml', 1, 'web'],
  ['chart-values', 0, 'a.yaml'],
  ['webhooks --cluster prod --token-placeholder', 0, '/vpol/validate/a'],
])('%s', (line, code, says) => {
  test('reads a folder with a kustomization and tests', async () => {
    const ran = await project({ ...FOLDER, ...OUTSIDE }).run(`${line} ${CONFIG}`)
    expect(ran).toMatchObject({ code, said: expect.stringContaining(says) })
  })
})

test('the chart gets only the files that are loaded', async () => {
  const { out } = await project(FOLDER).run(`chart-values ${CONFIG}`)
  expect(Object.keys(parse(out).policies)).toEqual(['a.yaml'])
})

test('lint reads such a folder that belongs to no project', async () => {
  const { run, write } = project(LISTED)
  for (const [name, content] of Object.entries(FOLDER)) write(`other/${name}`, content)
  expect(await run(`lint @other ${CONFIG}`)).toMatchObject({ code: 0 })
})

test('lint does not report a patch as a broken policy', async () => {
  const { said } = await project({
    ...LISTED,
    'kustomization.yaml': kustomization(['a.yaml'], { patches: [{ path: 'audit.yaml' }] }),
    'audit.yaml': [{ ...rule('a'), spec: { validationActions: ['Audit'] } }],
  }).run(`lint ${CONFIG}`)
  expect(said).toMatch(/has patches.* 1 policy: 1 error/)
})

test("lint does not report the objects that share a file with a test's exception", async () => {
  const { said } = await project({
    ...LISTED,
    ...TEST_EXCEPTION,
    'tests/fixture.yaml': [EXCEPTION, POD],
  }).run(`lint ${CONFIG}`)
  expect(said).toMatch(/has an exception that the test.* 1 policy: 1 error/)
})

test('the key that an error advises leaves every policy on', async () => {
  const files = { 'a.yaml': [rule('a')], 'pod.yaml': [POD] }
  const { out } = await project(files).run(`lint ${CONFIG}`)
  const advised = out.match(/\w+: true/g)?.join('\n')
  const { run } = project(files, `${advised}\n`)
  expect(await run(`simulate -f @pod.yaml --offline ${CONFIG}`)).toMatchObject({
    code: 1,
    said: expect.stringContaining('Policy a failed'),
  })
})
