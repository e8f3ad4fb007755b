import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import {
  AUDITING,
  EXCEPTION,
  kustomization,
  kyvernoTest,
  LISTED,
  leaveProjects,
  POD,
  project,
  rule,
  TEST_EXCEPTION,
  TESTS,
  withVariable,
} from './folders.ts'

// The same folders go through every way in which a command gets policies.

const CONFIG = '--config @countersign.yaml'
/** A config without further keys. */
const PLAIN = ''
const IDLE = { 'idle.yaml': [validatingDocument({}, 'idle')] }

/** Each of these ends with 1 if the policy `a` denies the Pod. `test` expects it to pass. */
const OF_PROJECT = ['scan @pod.yaml', 'simulate -f @pod.yaml --offline', 'audit -f @pod.yaml']
const GIVEN = [
  'scan @pod.yaml --policies @given',
  'simulate -f @pod.yaml @given --offline',
  'simulate -f @pod.yaml --existing @given --offline',
]

/** These evaluate nothing. */
const READING_PROJECT = [
  'lint',
  'lint @policies',
  'chart-values',
  'webhooks --cluster prod --token-placeholder',
]
/** These need more than files to go on, so only what they say about the folder counts. */
const STARTING = ['deploy --target terraform', 'verify 127.0.0.1:1/web:1']
/** These read the given folder as one that could replace the project's. */
const REPLACING = [
  'audit -f @pod.yaml --policies @given',
  'verify 127.0.0.1:1/web:1 --policies @given',
  'test @whole',
]

const WHOLE = kyvernoTest({
  policies: ['../given'],
  resources: ['../pod.yaml'],
  results: [{ policy: 'a', kind: 'Pod', resources: ['web'], result: 'pass' }],
})

/** Runs a command whose folder, be it the project's or a given one, has these files. */
function run(line: string, files: Files, keys: string | undefined) {
  const isGiven = /@(given|whole)/.test(line)
  const folder = project(isGiven ? IDLE : files, keys)
  const { run: start, write } = folder
  for (const [name, content] of Object.entries(files)) write(`given/${name}`, content)
  write('whole/kyverno-test.yaml', WHOLE)
  if (keys !== undefined) return start(`${line} ${CONFIG}`)
  leaveProjects(folder)
  return start(line)
}

const WITHDRAWN = { ...LISTED, 'withdrawn.yaml': [EXCEPTION] }
const PATCHED = {
  ...LISTED,
  'kustomization.yaml': kustomization(['a.yaml'], { patches: [AUDITING] }),
}
const VARIABLE = { ...LISTED, 'a.yaml': [withVariable()] }
const OPTED_OUT = { ...LISTED, 'a.yaml': [withVariable({ isLiteral: true })] }

const NAMES_VARIABLE =
  /a\.yaml:\d+:\d+.* has the Flux variable \$\{NAMESPACE\}.* \| flux envsubst --strict > /
const UNRENDERED: [string, Files, RegExp][] = [
  ['a withdrawn exception', WITHDRAWN, /withdrawn\.yaml.* is left out by .*kustomize build/],
  ["a test's exception", { ...LISTED, ...TEST_EXCEPTION }, /fixture\.yaml.* has an exception that/],
  ['a patch', PATCHED, /kustomization\.yaml.* has patches.*kustomize build/],
  ['a variable', VARIABLE, NAMES_VARIABLE],
]
const ANY_FINDING = /Flux variable|differs from what kustomize|is left out by/
const ALL = [...OF_PROJECT, ...GIVEN, ...READING_PROJECT, ...STARTING, ...REPLACING, 'lint @given']

describeVariants(UNRENDERED, oneIn(3))('a folder with %s', (_, files, names) => {
  test.each([...ALL, 'build --out @dist', 'bundle --out @bundle.json', 'status'])(
    'is refused with one error by %s',
    async (line) => {
      const { code, said } = await run(line, files, PLAIN)
      expect(said).toMatch(names)
      expect(said).toMatch(/\b1 error\b/)
      expect(code).toBe(/^(lint|test)/.test(line) ? 1 : 2)
    },
  )

  test.each([...GIVEN, 'lint @given', 'test @whole'])(
    'is refused without a config by %s',
    async (line) => {
      const { code, said } = await run(line, files, undefined)
      expect(said).toMatch(names)
      expect(code).toBe(/^(lint|test)/.test(line) ? 1 : 2)
    },
  )
})

describe('an exception whose last image was deleted', () => {
  const emptied = { ...EXCEPTION, spec: { ...EXCEPTION.spec, images: null } }
  const files = { 'a.yaml': [rule('a')], 'emptied.yaml': [emptied] }
  const shipping = ['build --out @dist', 'bundle --out @bundle.json', 'dev --port 0', 'status']
  // The other targets run the project's build.
  const lines = [...ALL, ...shipping].map((line) => line.replace('terraform', 'server'))

  test.each(lines)('is refused by %s', async (line) => {
    const { code, said } = await run(line, files, PLAIN)
    expect(said).toMatch(/emptied\.yaml:\d+.*the list is empty, .*: delete the exception/)
    expect(code).toBe(/^(lint|test)/.test(line) ? 1 : 2)
  })

  test.each([...GIVEN, 'lint @given', 'test @whole'])(
    'is refused without a config by %s',
    async (line) => {
      const { code, said } = await run(line, files, undefined)
      expect(said).toMatch(/emptied\.yaml:\d+.*the list is empty/)
      expect(code).toBe(/^(lint|test)/.test(line) ? 1 : 2)
    },
  )
})

describe.each<[string, Files]>([
  [
    'a kustomization and tests',
    { ...LISTED, ...TESTS, 'tests/pod.yaml': [{ ...POD, metadata: { name: 'other' } }] },
  ],
  ['a policy that opts out of substitution', OPTED_OUT],
])('a folder with %s', (_, files) => {
  test.each([...OF_PROJECT, ...GIVEN, 'scan @pod.yaml @given/a.yaml', 'test @whole'])(
    'is enforced by %s',
    async (line) => {
      const { code, said } = await run(line, files, PLAIN)
      expect([code, ANY_FINDING.exec(said)?.[0]]).toEqual([1, undefined])
    },
  )

  test.each([...READING_PROJECT, 'lint @given'])('is read by %s', async (line) => {
    const { code, said } = await run(line, files, PLAIN)
    expect([code, ANY_FINDING.exec(said)?.[0]]).toEqual([0, undefined])
  })
})

describe.each([
  ['no config', undefined],
  ['a config', PLAIN],
])('with %s', (_, keys) => {
  test('a withdrawn exception among the scanned files is not applied', async () => {
    const { code, said } = await run('scan @pod.yaml @given', WITHDRAWN, keys)
    expect([code, said]).toEqual([1, expect.stringContaining('is not applied here')])
  })

  test('an exception that the kustomization lists is applied', async () => {
    const files = {
      ...WITHDRAWN,
      'kustomization.yaml': kustomization(['a.yaml', 'withdrawn.yaml']),
    }
    expect(await run('scan @pod.yaml -p @given', files, keys)).toMatchObject({ code: 0 })
  })

  test('so is one that the command line names', async () => {
    const line = 'scan @pod.yaml -p @given -p @given/withdrawn.yaml'
    expect(await run(line, WITHDRAWN, keys)).toMatchObject({ code: 0 })
  })
})

test('a test without a config applies a withdrawn exception only if it names that', async () => {
  const folder = project(WITHDRAWN)
  const { run: start, write } = folder
  leaveProjects(folder)
  const results = [{ policy: 'a', kind: 'Pod', resources: ['web'], result: 'skip' }]
  const fields = { policies: ['../policies'], resources: ['../pod.yaml'], results }
  write('t/kyverno-test.yaml', kyvernoTest(fields))
  expect(await start('test @t')).toMatchObject({ code: 1 })
  const named = { policies: ['../policies/a.yaml'], exceptions: ['../policies/withdrawn.yaml'] }
  write('t/kyverno-test.yaml', kyvernoTest({ ...fields, ...named }))
  expect(await start('test @t')).toMatchObject({ code: 0 })
})

test.each([PLAIN, undefined])('a variable in a scanned policy is an error (%j)', async (keys) => {
  const allowed = { ...POD, spec: { ...POD.spec, hostNetwork: false } }
  const files = { 'a.yaml': [withVariable(), allowed] }
  expect(await run('scan @given/a.yaml', files, keys)).toMatchObject({
    code: 2,
    said: expect.stringMatching(/a\.yaml:\d+.* has the Flux variable .* scan with --render/),
  })
})

describe("the API server's own policies", () => {
  const apiVersion = 'admissionregistration.k8s.io/v1'
  const { spec } = withVariable()
  const binding = {
    apiVersion,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata: { name: 'a' },
    spec: { policyName: 'a', validationActions: ['Deny'] },
  }
  const policy = (more: object) => [
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name: 'a' },
      spec: { ...spec, ...more },
    },
    binding,
  ]
  const plain = { ...LISTED, 'a.yaml': policy({ matchConditions: [] }) }

  test.each<[string, Files, RegExp]>([
    ['a variable', { ...LISTED, 'a.yaml': policy({}) }, NAMES_VARIABLE],
    ['a patch', { ...plain, 'kustomization.yaml': PATCHED['kustomization.yaml'] }, /has patches/],
  ])('are refused with %s too', async (_, files, names) => {
    const ran = await run('scan @pod.yaml -p @given', files, PLAIN)
    expect(ran).toMatchObject({ code: 2, said: expect.stringMatching(names) })
  })

  test('keep an unlisted exception, which only a scan can apply', async () => {
    const policyRefs = [{ kind: 'ValidatingAdmissionPolicy', name: 'a' }]
    const more = { policyRefs, expiresAt: '2099-01-01T00:00:00Z', properties: { reason: 'old' } }
    const files = { ...plain, 'e.yaml': [{ ...EXCEPTION, spec: { ...EXCEPTION.spec, ...more } }] }
    expect(await run('scan @pod.yaml -p @given', files, PLAIN)).toMatchObject({ code: 0 })
  })
})

test("an app's kustomization beside the given policies does not refuse them", async () => {
  const files = {
    'rules/a.yaml': LISTED['a.yaml'] ?? [],
    'app/kustomization.yaml': kustomization(['https://git.test/base'], { namespace: 'shop' }),
  }
  expect(await run('scan @pod.yaml -p @given', files, PLAIN)).toMatchObject({ code: 1 })
})

test("a repository's tests do not withdraw the exceptions of its policy folder", async () => {
  const files = {
    'rules/a.yaml': LISTED['a.yaml'] ?? [],
    'rules/e.yaml': [EXCEPTION],
    'tests/kyverno-test.yaml': kyvernoTest({ exceptions: ['../rules/e.yaml'] }),
  }
  expect(await run('scan @pod.yaml -p @given', files, PLAIN)).toMatchObject({ code: 0 })
})

const LABELS = { labels: [{ pairs: { team: 'shop' } }] }
const DELETING = { patches: [{ patch: JSON.stringify({ ...EXCEPTION, $patch: 'delete' }) }] }

test.each([
  ['leaves out', kustomization(['a.yaml', 'web.yaml'], LABELS)],
  ['deletes', kustomization(['a.yaml', 'web.yaml', 'withdrawn.yaml'], DELETING)],
])('the advised scan of a build names no exception that the kustomization %s', async (_, built) => {
  const files = { ...WITHDRAWN, 'web.yaml': [POD], 'kustomization.yaml': built }
  const { said } = await run('scan @given', files, undefined)
  expect(said).toMatch(/"kustomize build \S+ \| countersign scan -"/)
})

// biome-ignore format: one row per line
test.each([
  ['left out', kustomization(['a.yaml']), false],
  ['deleted', kustomization(['a.yaml', 'withdrawn.yaml'], DELETING), false],
  ['listed', kustomization(['a.yaml', 'withdrawn.yaml'], LABELS), true],
])("an app's advised scan names an exception that is %s only if clusters get it", async (_, built, isNamed) => {
  const files = {
    'rules/a.yaml': [rule('a')],
    'rules/withdrawn.yaml': [EXCEPTION],
    'rules/kustomization.yaml': built,
    'app/web.yaml': [POD],
    'app/kustomization.yaml': kustomization(['web.yaml'], LABELS),
  }
  const { said } = await run('scan @given', files, undefined)
  const advised = /kustomize build \S+app \| countersign scan - [^"]*/.exec(said)?.[0] ?? ''
  expect([advised.includes('a.yaml'), advised.includes('withdrawn.yaml')]).toEqual([true, isNamed])
})

describe('a glob', () => {
  const nested = {
    'team/kustomization.yaml': kustomization(['rules/a.yaml']),
    'team/rules/a.yaml': LISTED['a.yaml'] ?? [],
    'team/rules/withdrawn.yaml': [EXCEPTION],
  }
  const two = { ...LISTED, ...IDLE, 'kustomization.yaml': kustomization(['a.yaml', 'idle.yaml']) }

  // biome-ignore format: one row per line
  test.each<[string, string, Files, string | undefined, number]>([
    ['is refused for a withdrawn exception', '-p @given/*.yaml', WITHDRAWN, PLAIN, 2],
    ['is refused for one below a kustomization that it skips', '-p @given/*/rules/*', nested, PLAIN, 2],
    ['is refused for one without a config', '-p @given/**', WITHDRAWN, undefined, 2],
    ['applies none among the scanned files', '@given/*.yaml', WITHDRAWN, undefined, 1],
    ['may take some of the listed files', '-p @given/a*.yaml', two, PLAIN, 1],
    ['may skip a withdrawn exception', '-p @given/a*.yaml', WITHDRAWN, PLAIN, 1],
    ['yields to a file that is named', '-p @given/*.yaml -p @given/withdrawn.yaml', WITHDRAWN, PLAIN, 0],
  ])('%s', async (_, paths, files, keys, code) => {
    const ran = await run(`scan @pod.yaml ${paths}`, files, keys)
    expect(ran).toMatchObject({ code })
    if (code === 2) expect(ran.said).toMatch(/withdrawn\.yaml.* is left out by/)
  })
})

test.each([
  ['an object', ''],
  ['a separator', '---\n'],
  ['a comment', '# Ours\r\n'],
])('joined files load if a later one has a byte order mark before %s', async (_, start) => {
  const [first, second] = [IDLE['idle.yaml'][0], rule('a')].map((each) => stringify(each))
  const files = { 'all.yaml': `${first}\n---\n\ufeff${start}${second}` }
  expect(await run('lint', files, PLAIN)).toMatchObject({ code: 0 })
  for (const line of ['scan @pod.yaml', 'audit -f @pod.yaml', 'scan @pod.yaml -p @given'])
    expect(await run(line, files, PLAIN)).toMatchObject({ code: 1 })
})
