import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { load } from '#test/shared/policy/documents.ts'
import { piped } from '../command-setup.ts'
import { clusterPolicy, migrated, yamlOf } from '../world.ts'
import { kinds, oldException, oldPolicy, pod, translated } from './setup.ts'

const POLICY = oldPolicy({ pattern: { spec: { '=(hostPID)': false } } })
const ALL_PODS = oldException({ match: kinds('Pod') })
const inNamespace = (namespace?: string) => ({ ...ALL_PODS, metadata: { name: 'try', namespace } })
const reading = (namespace: string) => [`--exception-namespace=${namespace}`]
const noted = (level: string, text: string) => ({ level, message: expect.stringContaining(text) })

/** The comments of a file on one line. */
async function readHeader(file = '') {
  const comments = (await readFile(file, 'utf8')).split('\n').filter((line) => line.startsWith('#'))
  return comments.join(' ').replaceAll(/ # +/g, ' ')
}

test.each<[string, string, string[], boolean, string?]>([
  ['applies in the namespace that Kyverno reads', '1.18', reading('tenant'), true],
  ['applies if Kyverno reads all namespaces', '1.18', reading('*'), true],
  ['is left out in another namespace', '1.18', reading('kyverno'), false, 'namespace kyverno'],
  ['is left out if exceptions are off', '1.18', ['--ignore-exceptions'], false, 'turned off'],
  ['is left out if Kyverno has no namespace', '1.13', reading(''), false, 'try is not written'],
  ['applies without a namespace up to 1.12', '1.12', reading(''), true],
])('an exception of a tenant %s', async (_, version, flags, isExempt, note) => {
  const result = await translated([POLICY, inNamespace('tenant')], version, flags)
  expect(result).toMatchObject({ code: 0, notes: note ? [noted('note', note)] : [] })
  expect(await result.decide([pod({ hostPID: true })])).toEqual([
    isExempt ? 'admitted' : expect.stringContaining('Policy old failed'),
  ])
})

test("an exception fails closed if Kyverno's flags are not known", async () => {
  const result = await translated([POLICY, ALL_PODS], '1.18', [])
  expect(result).toMatchObject({
    code: 1,
    exceptions: [],
    notes: [noted('closed', 'pass --exception-namespace or --ignore-exceptions')],
  })
  expect(await result.decide([pod({ hostPID: true })])).toEqual([
    expect.stringContaining('Policy old failed'),
  ])
})

test('an exception fails closed if its namespace would decide, and it has none', async () => {
  expect(await translated([POLICY, inNamespace()], '1.18', reading('default'))).toMatchObject({
    code: 1,
    exceptions: [],
    notes: [noted('closed', 'set metadata.namespace')],
  })
})

test('an exception that Kyverno ignores does not keep its rule from being translated', async () => {
  const input = [POLICY, oldException({ match: { any: [{ clusterRoles: ['admin'] }] } })]
  expect((await translated(input)).policies).toEqual([])
  expect(await translated(input, '1.18', reading('other'))).toMatchObject({
    code: 0,
    policies: [{ name: 'old' }],
  })
})

test.each<[string, string[], number, object[]]>([
  ['is left to the user', reading('*'), 1, [noted('closed', 'write this as')]],
  ['may have been ignored', [], 1, [noted('closed', 'write'), noted('note', 'may never')]],
  ['needs no work if Kyverno ignores it', reading('other'), 0, [noted('note', 'ignores it')]],
])('without --validate, an exception to an image rule %s', async (_, flags, code, notes) => {
  const exception = oldException({ match: kinds('Pod') }, ['check'], 'signed')
  expect(await migrated([clusterPolicy({}), exception], flags)).toMatchObject({ code, notes })
})

test.each<[string, string, string | undefined, string[], string]>([
  ['in the namespace that is read', '1.18', 'tenant', reading('tenant'), 'migration: copy it'],
  ['in another namespace', '1.18', 'tenant', reading('kyverno'), 'do not copy'],
  ['in another namespace up to 1.16', '1.16', 'tenant', reading('kyverno'), 'migration: copy it'],
  ['if Kyverno has no namespace', '1.18', 'tenant', reading(''), 'migration: copy it'],
  ['if exceptions are off', '1.18', 'tenant', ['--ignore-exceptions'], 'do not copy'],
  ['if the flags are not known', '1.18', 'tenant', [], 'may never have applied'],
  ['without a namespace', '1.18', undefined, reading('kyverno'), 'only if it is applied in'],
])(
  'an exception of policies.kyverno.io %s gets advice',
  async (_, version, namespace, flags, advice) => {
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'try', namespace },
      spec: { policyRefs: [{ kind: 'ValidatingPolicy', name: 'new' }] },
    }
    expect(await translated([POLICY, exception], version, flags)).toMatchObject({
      code: 0,
      notes: [noted('note', advice)],
    })
  },
)

const naming = (...policies: string[]) =>
  oldException({
    match: kinds('Pod'),
    exceptions: policies.map((policyName) => ({ policyName, ruleNames: ['check'] })),
  })

test.each<[string, string, number, string, string]>([
  ['a policy that is not in the input', 'gone', 0, 'note', 'written for the policy gone'],
  ['a rule that verifies images', 'signed', 1, 'closed', 'written for rule check of signed'],
])(
  'an exception that also names %s works, and says what it lacks',
  async (_, other, code, level, text) => {
    const result = await translated([POLICY, clusterPolicy({}), naming('old', other)])
    expect(result).toMatchObject({ code, notes: [noted(level, text)] })
    expect(await result.decide([pod({ hostPID: true })])).toEqual(['admitted'])
    const header = await readHeader(result.exceptions[0]?.file)
    expect(header).toContain(text)
    expect(header).not.toContain('exempts nothing')
  },
)

test.each([
  ['a policy that is not in the input', 'gone'],
  ['a rule that verifies images', 'signed'],
])('an exception that names only %s fails closed', async (_, policy) => {
  expect(await translated([POLICY, clusterPolicy({}), naming(policy)])).toMatchObject({
    code: 1,
    exceptions: [],
    notes: [noted('closed', policy)],
  })
})

test.each([
  ['a list of namespaces', reading('a,b'), 'one namespace'],
  ['a pattern', reading('team-*'), 'one namespace'],
  ['both flags', [...reading('a'), '--ignore-exceptions'], 'cannot be used with'],
])('migrate refuses %s', async (_, flags, message) => {
  const ran = await countersign(['migrate', '-', '--dry-run', ...flags], piped(yamlOf([POLICY])))
  expect(ran).toMatchObject({ code: 2, err: expect.stringContaining(message) })
})

const forShop = (namespace: string) => ({
  ...oldException({ match: { any: [{ resources: { kinds: ['Pod'], namespaces: ['shop'] } }] } }),
  metadata: { name: 'try', namespace },
})
const TO_COPY = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'new', namespace: 'tenant' },
  spec: { policyRefs: [{ kind: 'ValidatingPolicy', name: 'old' }] },
}

// biome-ignore format: one row per line
test.each<[string, object[], string, object | undefined]>([
  ['lists one for all namespaces', [inNamespace('tenant')], '*', { clusterWide: ['tenant/try'] }],
  ['names the namespace of one that is for another', [forShop('kyverno')], '*', { central: 'kyverno' }],
  ['names only one such namespace', [forShop('kyverno'), forShop('lab')], '*', { central: 'kyverno', clusterWide: ['lab/try'] }],
  ['says nothing of one that stays in its namespace', [forShop('shop')], '*', undefined],
  ['lists one that is only to be copied', [forShop('kyverno'), TO_COPY], '*', { central: 'kyverno', clusterWide: ['tenant/new'] }],
  ['says nothing of one that Kyverno ignores', [inNamespace('tenant'), TO_COPY], 'kyverno', undefined],
])('migrate %s, and a project loads the result', async (_, given, read, settings) => {
  const { hints, written } = await translated([POLICY, ...given], '1.18', reading(read))
  const [, pasted = '{}'] = /`(exceptions: .+)`/.exec(hints.join('\n')) ?? []
  const { exceptions } = parse(pasted)
  expect(exceptions).toEqual(settings)
  expect((await load(written, { exceptions })).errors).toEqual([])
})

test('migrate says what to list also if there is nothing to translate', async () => {
  const ran = await countersign(['migrate', '-', '--dry-run'], piped(yamlOf([TO_COPY])))
  expect(ran.err).toContain('exceptions: { clusterWide: [tenant/new] }')
})
