import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runDemo, SCENARIOS } from '#cli/commands/demo/command.ts'
import { type Environment, startEnvironment } from '#cli/commands/demo/environment.ts'
import { createPod, listImages } from '#cli/commands/demo/pod.ts'
import { admitted, runScenario, type Scenario } from '#cli/commands/demo/scenario.ts'
import type { WebhookCall } from '#cli/emulators/apiserver/calls.ts'
import type { Admission } from '#cli/emulators/apiserver/server.ts'
import { countersign, recorder } from '#test/cli/harness.ts'
import { ROOT, readPage } from '#test/docs/pages.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'

let env: Environment

beforeAll(async () => {
  env = await startEnvironment()
})

afterAll(() => env.close())

const DENIED = 'admission webhook "validate.countersign.dev" denied the request: '

/** What one submission of a scenario has to come to. `*` in a message stands for the image and what belongs to it. */
interface Outcome {
  allowed: boolean
  message?: RegExp
  /** Phases called, in order. */
  phases: readonly string[]
  seal?: RegExp
  /** Requests of the validate call. */
  validate?: { registry: number; KMS: number }
  /** The code of a denial, if it is not 403. */
  code?: number
  warnings?: RegExp
  /** The object is stored with its tag. */
  unpinned?: true
}

const both = ['mutate', 'validate']
const unsigned = (name: string) =>
  new RegExp(
    `^${DENIED}Policy signed-images failed: not signed by the release key: 127\\.0\\.0\\.1:\\d+/shop/${name}:1\\.0@sha256:[0-9a-f]{64} \\(no (signature found|valid signature \\(.*\\)); sign the image as the policy requires\\); the image is in container \\S+$`,
  )
const unverifiable = (name: string, why: string) =>
  new RegExp(
    `^${DENIED}Policy signed-images error: .*could not verify image 127\\.0\\.0\\.1:\\d+/shop/${name}:1\\.0@sha256:[0-9a-f]{64}(: | \\().*${why}`,
  )

const OUTCOMES: Readonly<Record<string, readonly Outcome[]>> = {
  signed: [{ allowed: true, phases: both, seal: /^open$/ }],
  bundle: [{ allowed: true, phases: both, seal: /^open$/ }],
  keyless: [
    { allowed: true, phases: both, seal: /^open$/ },
    { allowed: true, phases: both, seal: /^open$/ },
  ],
  'wrong-identity': ['tested', 'keyed'].map((name) => ({
    allowed: false,
    phases: both,
    message: new RegExp(
      `^${DENIED}Policy signed-images-keyless failed: not signed by the release workflow: 127\\.0\\.0\\.1:\\d+/shop/${name}:1\\.0@sha256:[0-9a-f]{64} \\(no valid signature \\(`,
    ),
  })),
  sealed: [{ allowed: true, phases: both, seal: /^open$/, validate: { registry: 0, KMS: 0 } }],
  'generated-name': [{ allowed: true, phases: both, seal: /^open$/ }],
  reinvoked: [{ allowed: true, phases: ['mutate', 'reinvoke', 'validate'], seal: /^open$/ }],
  unsigned: [{ allowed: false, phases: both, message: unsigned('unsigned') }],
  deployment: [
    { allowed: true, phases: both, unpinned: true },
    { allowed: true, phases: both, seal: /^open$/ },
    { allowed: false, phases: both, message: unsigned('draft') },
  ],
  'wrong-key': [{ allowed: false, phases: both, message: unsigned('foreign') }],
  audit: [{ allowed: true, phases: both }],
  warn: [
    {
      allowed: true,
      phases: both,
      warnings: /^Policy signed-images-warn failed: not signed by the release key: /,
    },
  ],
  provenance: [
    { allowed: true, phases: both, seal: /^open$/ },
    ...[
      ['homemade', 'built by https://laptop\\.example\\.com/bob'],
      ['unknown', 'no provenance by the release workflow'],
    ].map(([name, reason]) => ({
      allowed: false,
      phases: both,
      message: new RegExp(
        `^${DENIED}Policy built-images failed: ${reason}: 127\\.0\\.0\\.1:\\d+/shop/${name}:1\\.0@sha256:[0-9a-f]{64}(; the image is in | \\(attestation )`,
      ),
    })),
  ],
  exceptions: [
    { allowed: true, phases: both, seal: /^open$/, unpinned: true },
    ...['legacy-copy', 'legacy'].map((name) => ({
      allowed: false,
      phases: both,
      message: new RegExp(
        `^${DENIED}Policy signed-images-exempt failed: not signed by the release key: 127\\.0\\.0\\.1:\\d+/shop/${name}:1\\.0@sha256:[0-9a-f]{64} \\(no signature found; `,
      ),
    })),
    { allowed: true, phases: both, seal: /^unused$/, unpinned: true },
  ],
  'image-review': [
    { allowed: true, phases: ['mutate'] },
    {
      allowed: false,
      phases: ['mutate'],
      message:
        /^pods "reviewed" is forbidden: image policy webhook backend denied one or more images: Policy reviewed-images failed: not signed by the release key: 127\.0\.0\.1:\d+\/shop\/unreviewed:1\.0@sha256:[0-9a-f]{64} \(no signature found; /,
    },
  ],
  'forged-outcome': [
    { allowed: false, phases: both, message: unsigned('forged') },
    { allowed: false, phases: ['validate'], message: unsigned('forged'), seal: /^refused: / },
  ],
  'replay-image': [{ allowed: false, phases: ['validate'], message: unsigned('stowaway') }],
  'replay-namespace': [
    { allowed: true, phases: ['validate'], seal: /^open$/, validate: { registry: 0, KMS: 1 } },
    {
      allowed: false,
      phases: ['validate'],
      message: unsigned('replay-namespace'),
      seal: /^refused: /,
    },
  ],
  'replay-cluster': [
    {
      allowed: false,
      phases: ['validate'],
      message: unsigned('replay-cluster'),
      seal: /^refused: /,
    },
  ],
  'replay-expired': [
    {
      allowed: false,
      phases: ['validate'],
      message: unsigned('replay-expired'),
      seal: /^refused: .*expired/,
    },
  ],
  swapped: [
    { allowed: false, phases: both, message: unsigned('swapped-in') },
    {
      allowed: false,
      phases: both,
      message: new RegExp(
        `^${DENIED}Policy signed-images failed: image 127\\.0\\.0\\.1:\\d+/shop/swapped-in:1\\.0 does not have a digest; the image is in container \\S+$`,
      ),
    },
    { allowed: false, phases: ['mutate', 'reinvoke', 'validate'], message: unsigned('swapped-in') },
  ],
  tampered: [
    {
      allowed: false,
      phases: both,
      message: unverifiable(
        'tampered',
        'content hashes to sha256:[0-9a-f]{7}…, expected sha256:[0-9a-f]{7}…; the image is in container app$',
      ),
    },
  ],
  'registry-down': [
    {
      allowed: false,
      phases: both,
      code: 503,
      message: unverifiable(
        'registry-down',
        'connection failed \\([A-Z_]+\\); try again later; the image is in container ',
      ),
    },
  ],
  'kms-down': [
    {
      allowed: false,
      phases: both,
      code: 503,
      message: unverifiable('kms-down', 'KMS GetPublicKey of alias/countersign-release'),
    },
  ],
  deadline: [
    {
      allowed: false,
      phases: both,
      code: 503,
      message: unverifiable(
        'deadline',
        'not answered before the deadline; try again later; the image is in container ',
      ),
    },
  ],
}

describe('scenarios', () => {
  test('every scenario has its expectation here', () => {
    expect(SCENARIOS.map(({ name }) => name).sort()).toEqual(Object.keys(OUTCOMES).sort())
  })

  testVariants(
    SCENARIOS.map((scenario) => [`${scenario.name}: ${scenario.title}`, scenario] as const),
  )('%s', async (_, scenario) => {
    const result = await runScenario(scenario, env)
    expect(result.steps.flatMap(({ checks }) => checks.filter(({ holds }) => !holds))).toEqual([])
    expect(result.ok).toBe(true)
    const outcomes = OUTCOMES[scenario.name]!
    expect(result.steps).toHaveLength(outcomes.length)
    for (const [index, { admission }] of result.steps.entries()) {
      expectOutcome(admission, outcomes[index]!)
    }
  })
})

function expectOutcome(
  admission: Admission & { seal: string | undefined },
  outcome: Outcome,
): void {
  expect(admission.message).toMatch(outcome.message ?? /^$/)
  expect({ allowed: admission.allowed, code: admission.code }).toEqual(
    outcome.allowed ? { allowed: true, code: 0 } : { allowed: false, code: outcome.code ?? 403 },
  )
  expect(admission.calls.map(({ phase }) => phase)).toEqual(outcome.phases)
  // Nobody was asked in vain: every answer passed the API server's checks, and mutate always allows.
  expect(admission.calls.map(({ failure }) => failure).filter(Boolean)).toEqual([])
  for (const call of admission.calls.filter(({ phase }) => phase !== 'validate')) {
    expect(call.response?.allowed).toBe(true)
  }
  const stored = outcome.unpinned ? /:1\.0$/ : /@sha256:[0-9a-f]{64}$/
  if (outcome.allowed) expect(listImages(admission.object)).toEqual([expect.stringMatching(stored)])
  if (outcome.seal !== undefined) expect(admission.seal).toMatch(outcome.seal)
  if (outcome.validate !== undefined) expect(validateCall(admission).used).toEqual(outcome.validate)
  if (outcome.warnings !== undefined) expect(admission.warnings[0]).toMatch(outcome.warnings)
}

function validateCall(admission: Admission): WebhookCall {
  return admission.calls.find(({ phase }) => phase === 'validate')!
}

/** Lists the scenarios whose steps were printed. */
const listDetailed = (out: string) => out.match(/(?<=^✓ )\S+(?=.*\n {2}sent)/gm)

/** Masks what differs from run to run: ports, times and digests. */
const mask = (text: string) => text.replaceAll(/:\d{5}\b|[\d.]+ ms|sha256:\w+/g, '#')

/** Runs `npm run demo`, so that `.ci/run` needs no further run of the whole demo. Fails unless it exits with 0. */
async function runFromReadme(): Promise<string> {
  // The setup has run before this suite. Run again, it could replace dist/ under the other tests.
  const { scripts } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'))
  expect(scripts.predemo).toBe(scripts['pretest:built'])
  const args = ['run', '--silent', '--ignore-scripts', 'demo']
  const options = { cwd: ROOT, env: { ...process.env, NO_COLOR: '1' } }
  const ran = await promisify(execFile)('npm', args, options).catch(({ message, stdout }) =>
    expect.fail(`${message}${stdout}`),
  )
  return ran.stdout
}

describe('countersign demo', () => {
  test('prints four scenarios in full and a line for each other, as the README shows', async () => {
    const out = await runFromReadme()
    expect(listDetailed(out)).toEqual(['signed', 'unsigned', 'deployment', 'forged-outcome'])
    expect(out.match(/^✓ /gm)).toHaveLength(SCENARIOS.length)
    expect(out.split('\n').filter((line) => line.length > 100)).toEqual([])
    const shown = mask(/^✓ signed.*?(?=\n```)/ms.exec(readPage('README.md'))![0]).split('\n')
    expect(mask(out).split('\n')).toEqual(expect.arrayContaining(shown))
  }, 180_000)

  test('prints every scenario in full with --verbose', FULL_ONLY, async () => {
    const { io, ran } = recorder()
    await runDemo(io, SCENARIOS.slice(4, 6), { output: 'text', verbose: true })
    expect(listDetailed(ran.out)).toEqual(['wrong-key', 'bundle'])
  })

  test('plays the chosen scenarios and prints what was sent, the patch, the verdict and the time', async () => {
    const { code, out, err } = await countersign(['demo', '--scenario', 'signed', 'unsigned'])
    expect({ code, err }).toEqual({ code: 0, err: '' })
    expect(out).toMatch(
      /^✓ signed {2}A signed image is admitted and pinned to its digest {2}\d+ ms$/m,
    )
    expect(out).toMatch(/^ {2}sent {6}Pod with 127\.0\.0\.1:\d+\/shop\/api:1\.0, signed/m)
    expect(out).toMatch(/^ {2}mutate {4}\d+ ms · requests: registry 4, KMS 2$/m)
    expect(out).toMatch(
      /^ {12}replace \/spec\/containers\/0\/image = .*\/shop\/api:1\.0@sha256:[0-9a-f]{8}…$/m,
    )
    expect(out).toMatch(/^ {2}admitted {2}127\.0\.0\.1:\d+\/shop\/api:1\.0@sha256:[0-9a-f]{8}…$/m)
    expect(out).toMatch(
      /^ {2}denied {4}admission webhook "validate\.countersign\.dev" denied the request: Policy/m,
    )
    expect(out).toMatch(/^2 scenarios passed in \d+\.\d s\.$/m)
    for (const next of ['countersign init', 'countersign dev']) expect(out).toContain(next)
    for (const line of out.split('\n')) expect(line.length).toBeLessThanOrEqual(100)
  })

  test('prints the bodies of chosen scenarios with --verbose', FULL_ONLY, async () => {
    const { out } = await countersign(['demo', '--scenario', 'unsigned', '--verbose'])
    expect(out).toMatch(/^ +"operation": "CREATE",$/m)
    expect(out).toMatch(/^ +"reason": "Forbidden",$/m)
  })

  test('prints what the API server asked about images', FULL_ONLY, async () => {
    const { code, out } = await countersign(['demo', '--scenario', 'image-review'])
    expect(code).toBe(0)
    expect(out).toMatch(/^ {2}review {4}[\d.]+ ms · requests: registry \d+, KMS \d+$/m)
    expect(out).toMatch(/^ {2}denied {4}pods "reviewed" is forbidden: image policy webhook/m)
    for (const line of out.split('\n')) expect(line.length).toBeLessThanOrEqual(100)
  })

  test('prints everything as JSON', async () => {
    const { code, out } = await countersign(['demo', '--scenario', 'wrong-key', '--output', 'json'])
    expect(code).toBe(0)
    expect(JSON.parse(out)).toMatchObject({
      ok: true,
      scenarios: [
        {
          name: 'wrong-key',
          ok: true,
          acts: [
            {
              allowed: false,
              code: 403,
              calls: [{ phase: 'mutate' }, { phase: 'validate', response: { allowed: false } }],
            },
          ],
        },
      ],
    })
  })

  test('a verdict that is not the right one is marked, and the exit code is 1', async () => {
    const wrong: Scenario = {
      name: 'wrong',
      title: 'An unsigned image is admitted',
      async *steps({ push }) {
        const { tagged } = await push('wrong')
        yield { sent: 'unsigned Pod', object: createPod('wrong', tagged), expect: [admitted] }
      },
    }
    const { io, ran } = recorder()
    expect(await runDemo(io, [wrong], { output: 'text' })).toBe(1)
    expect(ran.out).toMatch(/^✗ wrong {2}An unsigned image is admitted/m)
    expect(ran.out).toMatch(/^ {2}✗ {9}admitted$/m)
    expect(ran.out).toMatch(/^1 of 1 scenario failed: wrong$/m)
    expect(ran.err).toBe('')
  })

  test('a scenario that does not exist is bad usage, and the answer names those that do', async () => {
    const { code, err } = await countersign(['demo', '--scenario', 'everything'])
    expect(code).toBe(2)
    expect(err).toMatch(
      /^countersign demo: unknown scenario everything; choose from signed, unsigned, .*deadline\n$/,
    )
  })
})
