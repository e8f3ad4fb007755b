import { expect, test } from 'vitest'
import { binding } from '../scanned.ts'
import {
  mixed,
  NO_PRIVILEGE,
  PRIVILEGED,
  pod,
  rendered,
  type Sample,
  SUPPRESSION,
  sample,
} from './samples.ts'

const WEB = pod('web', PRIVILEGED)
const runOf = async (scan: Promise<Sample>) =>
  JSON.parse(await rendered('sarif', await scan)).runs[0]

test('findings are results, with their suppressions, and errors are notifications', async () => {
  const { results, invocations, tool } = await runOf(mixed())
  const of = (id: string) => results.filter(({ ruleId }: { ruleId: string }) => ruleId === id)
  const region = { startLine: 9, startColumn: 9, endColumn: 25 }
  expect(of('no-privilege')).toMatchObject([
    { level: 'error', suppressions: [], locations: [{ physicalLocation: { region } }] },
    { level: 'note', suppressions: [{ kind: 'inSource' }] },
  ])
  expect([of('no-latest')[0].level, of('by-user')[0].level]).toEqual(['warning', 'error'])
  for (const { ruleId, ruleIndex } of results) expect(tool.driver.rules[ruleIndex].id).toBe(ruleId)
  expect(invocations).toMatchObject([{ executionSuccessful: false, exitCode: 2 }])
  expect(invocations[0].toolExecutionNotifications[0]).toMatchObject({
    level: 'error',
    locations: [{ physicalLocation: { artifactLocation: { uri: 'broken.yaml' } } }],
  })
})

const SEVERE = {
  ...NO_PRIVILEGE,
  metadata: { name: 'no-privilege', annotations: { 'policies.kyverno.io/severity': 'high' } },
}
const BLOCKING = ['no-privilege', 'error', '8.0']
const lenient = (level: string) => ['no-privilege:non-blocking', level, undefined]

test.each([
  ['a failure', WEB, 'Deny', false, [BLOCKING]],
  ['a suppressed one', SUPPRESSION + WEB, 'Deny', false, [lenient('note')]],
  [
    'both',
    `${WEB}---\n${SUPPRESSION}${pod('gpu', PRIVILEGED)}`,
    'Deny',
    false,
    [BLOCKING, lenient('note')],
  ],
  ['Warn', WEB, 'Warn', false, [lenient('warning')]],
  ['Audit', WEB, 'Audit', false, [lenient('warning')]],
  ['a warning that fails the scan', WEB, 'Warn', true, [BLOCKING]],
])(
  'only what blocks has a security severity: %s',
  async (_, text, action, failsOnWarnings, expected) => {
    const policies = [SEVERE, binding('no-privilege', { validationActions: [action] })]
    const { results, tool } = await runOf(sample(text, policies, { failsOnWarnings }))
    const ranked = results.map(({ ruleId, ruleIndex, level }: Record<string, string>) => {
      const { id, properties } = tool.driver.rules[Number(ruleIndex)]
      expect(id).toBe(ruleId)
      return [id, level, properties['security-severity']]
    })
    expect(ranked).toEqual(expected)
  },
)

test.each([
  ['./my apps/é#1?.yaml', 'my%20apps/%C3%A9%231%3F.yaml'],
  ['a:b.yaml', 'a%3Ab.yaml'],
  ['..\\apps\\a.yaml', '../apps/a.yaml'],
  ['/srv/a.yaml', 'file:///srv/a.yaml'],
  ['C:\\a.yaml', 'file:///C:/a.yaml'],
])('the file %s has the URI %s', async (name, uri) => {
  const { results, invocations } = await runOf(sample({ [name]: WEB }, [NO_PRIVILEGE]))
  expect(results[0].locations[0].physicalLocation.artifactLocation).toEqual({ uri })
  expect(invocations[0].executionSuccessful).toBe(true)
})

test('a fingerprint survives moved lines, and tells twins apart', async () => {
  const [before] = (await runOf(sample(WEB, [NO_PRIVILEGE]))).results
  const [moved, twin] = (await runOf(sample(`\n\n${WEB}---\n${WEB}`, [NO_PRIVILEGE]))).results
  expect(moved.partialFingerprints).toEqual(before.partialFingerprints)
  expect(twin.partialFingerprints).not.toEqual(before.partialFingerprints)
})
