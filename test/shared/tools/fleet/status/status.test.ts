import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { hashAccess, hashSettings } from '#shared/deployment/settings-hash.ts'
import type { JsonObject } from '#shared/json.ts'
import { noteBreakGlassPolicies } from '#shared/tools/fleet/inspect/cluster/break-glass.ts'
import {
  describeBreakGlass,
  listBreakGlass,
} from '#shared/tools/fleet/inspect/cluster/uncovered-namespaces.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { listSettingsProblems } from '#shared/tools/fleet/status/differences.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'

const config = parseConfig(minimal)
const cluster = config.clusters[0]!
const FILES = {
  deployment: { config, policies: [], hash: '' },
  cluster,
  hash: nodeHash,
  version: '1.0.0',
  build: 'aa',
  now: Date.parse('2027-01-01'),
}
const REPORT = {
  phase: 'validate',
  version: '1.0.0',
  policySet: 'a',
  source: 'bundle',
  config: hashAccess(config, cluster, nodeHash),
  settings: hashSettings(config, cluster, nodeHash),
}

test.each([
  ['the same settings', {}, []],
  ['other settings', { settings: 'd' }, ['fail other-config']],
  ['the token and the sealing key of dev', { dev: 'on' }, ['note other-config']],
  [
    'other settings in dev',
    { dev: 'on', settings: 'd' },
    ['note other-config', 'fail other-config'],
  ],
  ['too old a version no further', { version: '0.9.0', settings: 'd' }, []],
  [
    'another version, whose settings cannot be compared',
    { version: '1.1.0', config: 'd', settings: 'd' },
    ['note other-config'],
  ],
  ['the same build', { build: 'aa' }, []],
  ['no build', { build: undefined }, []],
  ['another build', { build: 'bb' }, ['note other-build']],
  [
    'another build and other settings',
    { build: 'bb', settings: 'd' },
    ['note other-build', 'fail other-config'],
  ],
  ['a build of another version', { version: '1.1.0', build: 'bb' }, ['note other-config']],
  ['a bundle that ends within 14 days', { expires: '2027-01-15T00:00:00Z' }, ['note bundle-ends']],
  ['a bundle that ends later', { expires: '2027-01-15T00:00:01Z' }, []],
])('status reports functions with %s', (_, change, expected) => {
  const reports = [{ ...REPORT, ...change }]
  const problems = listSettingsProblems(reports, FILES)
  expect(problems.map(({ level, type }) => `${level} ${type}`)).toEqual(expected)
})

test.each([
  ['shop', /^run `kubectl label namespace shop/],
  ['countersign', /^if Countersign runs there, keep the label/],
])('the advice for break-glass in %s locks nobody out', (namespace, fix) => {
  const commands = { kubectl: 'kubectl', sync: 'sync', update: 'run `sync`', doctor: 'doctor' }
  expect(describeBreakGlass(namespace, commands).fix).toMatch(fix)
})

test('break-glass counts only in a namespace that a webhook would cover', () => {
  const matchExpressions = [{ key: BREAK_GLASS_LABEL, operator: 'DoesNotExist' }]
  const webhooks = [{ namespaceSelector: { matchLabels: { team: 'shop' }, matchExpressions } }]
  const namespaces = [
    { name: 'open', labels: { team: 'shop', [BREAK_GLASS_LABEL]: 'false' } },
    { name: 'closed', labels: { team: 'shop' } },
    { name: 'elsewhere', labels: { [BREAK_GLASS_LABEL]: 'true' } },
  ]
  const wanted = [{ kind: 'ValidatingWebhookConfiguration', webhooks }]
  expect(listBreakGlass(namespaces, wanted)).toEqual(['open'])
})

const [POLICY, BINDING, ...RECORDERS] = createBreakGlassPolicies()
const WARNING = { ...BINDING, spec: { ...(BINDING.spec as object), validationActions: ['Warn'] } }

test.each<[string, object[], object, RegExp?]>([
  ['is as it should be', [POLICY, BINDING, ...RECORDERS], {}],
  [
    'records nothing',
    [POLICY, BINDING],
    {},
    /-label is missing: .*the audit log misses break-glass/,
  ],
  ['is missing', [], {}, /Policy \S+ is missing, and .*Binding \S+ is missing/],
  ['has no binding', [POLICY], {}, /^ValidatingAdmissionPolicyBinding \S+ is missing/],
  ['only warns', [POLICY, WARNING], {}, /^ValidatingAdmissionPolicyBinding \S+ was changed/],
  ['is missing where the label does nothing', [], { webhooks: { safeSelectors: false } }],
])('status has at most a note if the break-glass policy %s', (...[, stored, keys, says]) => {
  expect(noteBreakGlassPolicies(stored as JsonObject[], { ...cluster, ...keys })).toMatchObject(
    says ? [{ level: 'note', message: expect.stringMatching(says) }] : [],
  )
})

const LISTED = { replacements: { validHours: 24 } }

test.each([
  ['agree that it is set', LISTED, 'on', undefined],
  ['agree that it is not', {}, undefined, undefined],
  ['were deployed before it was set', LISTED, undefined, 'keeps its old tags'],
  ['were deployed before it was removed', {}, 'on', 'still has clusters[].replacements'],
  ['pin nothing in audit mode', { ...LISTED, mode: 'audit' as const }, undefined, undefined],
])('replacements is at most a note if the functions %s', (_, keys, replacements, says) => {
  const reports = [{ ...REPORT, phase: 'mutate', replacements }]
  const problems = listSettingsProblems(reports, { ...FILES, cluster: { ...cluster, ...keys } })
  expect(problems).toMatchObject(
    says ? [{ level: 'note', message: expect.stringContaining(says) }] : [],
  )
})
