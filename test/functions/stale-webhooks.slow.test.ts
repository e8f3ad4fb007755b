import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WorkerMetrics } from '#cli/commands/serve/metrics.ts'
import { formatSamples } from '#cli/common/metrics/samples.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type KeyName, type PushedImage, type World } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import { listed, load, policyDocument } from '#test/shared/policy/documents.ts'
import {
  createRelease,
  inEnv,
  PODS,
  pair,
  type Release,
  type ReleaseOptions,
  type Rollout,
  signedBy,
  startCluster,
} from './stale-webhooks-setup.ts'

useHeldTimers()

let world: World
let images: Record<'both' | 'release' | 'audit', PushedImage>
beforeAll(async () => {
  world = await createWorld()
  images = {
    both: await world.push('both', ['release', 'audit']),
    release: await world.push('release', ['release']),
    audit: await world.push('audit', ['audit']),
  }
})
afterAll(() => world.close())

/** A policy: its name, the key that it wants, and more of its spec. */
type Policy = [name: string, key: KeyName, spec?: object]

const release = (policies: Policy[], options?: ReleaseOptions) =>
  createRelease(
    world,
    policies.map(([name, key, spec]) => signedBy(world, key, name, spec)),
    options,
  )

const A: Policy = ['a', 'release']
const B: Policy = ['b', 'audit']
const OWN_WEBHOOK = { webhookConfiguration: { timeoutSeconds: 20 } }
const only = (expression: string) => ({ matchImageReferences: [{ expression }] })
const inNamespace = (name: string) => ({
  matchConstraints: {
    ...PODS,
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
  },
})
const STALE = expect.stringContaining('run `countersign sync`')

/** For each image in each namespace, whether its Pod is admitted. */
async function listVerdicts(rollout: Rollout): Promise<Record<string, boolean>> {
  const create = await startCluster(world, rollout)
  const verdicts: Record<string, boolean> = {}
  for (const [name, { tagged }] of Object.entries(images)) {
    for (const namespace of ['shop', 'lab'])
      verdicts[`${name} in ${namespace}`] = (await create(tagged, namespace)).verdict === 'admitted'
  }
  return verdicts
}

/**
 * The states in which a Pod gets another verdict than both releases give it. Each function and each
 * webhook configuration changes by itself, so this covers both orders, and the way back.
 */
async function findWrongVerdicts(old: Release, next: Release): Promise<string[]> {
  const [before, after] = [await listVerdicts(pair(old, old)), await listVerdicts(pair(next, next))]
  const agreed = Object.keys(before).filter((pod) => before[pod] === after[pod])
  expect(new Set(agreed.map((pod) => before[pod]))).toEqual(new Set([true, false]))
  const parts = ['mutate', 'validate', 'mutating', 'validating'] as const
  const wrong: string[] = []
  for (let state = 1; state < 2 ** parts.length - 1; state++) {
    const changed = parts.filter((_, index) => state & (1 << index))
    const rollout = pair(old, old)
    for (const part of changed) rollout[part] = next
    const verdicts = await listVerdicts(rollout)
    for (const pod of agreed.filter((each) => verdicts[each] !== before[each]))
      wrong.push(`${verdicts[pod] ? 'admitted' : 'denied'}: ${pod} with new ${changed.join(', ')}`)
  }
  return wrong
}

const SPLIT: Policy[] = [
  ['a', 'release', only("!ref.contains('/audit')")],
  ['rest', 'release', only("ref.contains('/audit')")],
]

describe('at every step of a change and of its rollback, the verdicts that both sides share hold', () => {
  testVariants<[string, Policy[], Policy[], ReleaseOptions?]>(
    [
      ['a policy is added or removed', [A], [A, B]],
      ['a policy gets another key', [A, ['b', 'release']], [A, B]],
      ['a policy is renamed', [A], [['renamed', 'release']]],
      ['a policy is split in two', [A], SPLIT],
      [
        'two policies with webhooks of their own trade keys, and one fails open',
        [A, ['b', 'audit', OWN_WEBHOOK]],
        [
          ['a', 'audit', { failurePolicy: 'Ignore' }],
          ['b', 'release', OWN_WEBHOOK],
        ],
      ],
      [
        'a policy becomes namespaced ones',
        [A],
        [
          ['shop/a', 'release'],
          ['lab/a', 'release'],
        ],
      ],
      [
        'a policy is split by the names of namespaces',
        [A],
        [
          ['a', 'release', inNamespace('shop')],
          ['rest', 'release', inNamespace('lab')],
        ],
      ],
      [
        'policies that select by labels are renamed, without access to the cluster',
        [
          ['a', 'release', inEnv('prod')],
          ['b', 'audit', inEnv('dev')],
        ],
        [
          ['prod', 'release', inEnv('prod')],
          ['dev', 'audit', inEnv('dev')],
        ],
      ],
      [
        'a policy is split by labels, with access to the cluster',
        [A],
        [
          ['a', 'release', inEnv('prod')],
          ['rest', 'release', inEnv('dev')],
        ],
        { api: 'up' },
      ],
    ],
    (_, at) => at === 0,
  )('%s', async (_, old, next, options) => {
    expect(
      await findWrongVerdicts(await release(old, options), await release(next, options)),
    ).toEqual([])
  })

  test('URLs get hashes', { timeout: 120_000 }, async () => {
    const policies: Policy[] = [A, ['b', 'audit', inEnv('prod')], ['lab/c', 'release']]
    const old = await release(policies, { withoutHashes: true })
    expect(await findWrongVerdicts(old, await release(policies))).toEqual([])
  })
})

describe('a request from a stale webhook', () => {
  const NAMES_ONLY = { withoutHashes: true } as const
  const UNDECIDED = /failed to execute matching: namespace "shop" is not known/
  const NO_EVIDENCE = { validations: [{ expression: 'true' }] }
  type Side = [Policy[], ReleaseOptions?]

  test.each<[string, Side, Side, keyof typeof images, RegExp | 'admitted']>([
    ['is denied by a policy that it does not name', [[A]], [[A, B]], 'release', /Policy b failed/],
    ['is denied by a namespaced policy', [[A]], [[A, ['shop/b', 'audit']]], 'release', /by audit/],
    ['is not judged by another namespace', [[A]], [[A, ['lab/b', 'audit']]], 'release', 'admitted'],
    [
      'without hashes is judged by all policies',
      [[A], NAMES_ONLY],
      [SPLIT],
      'audit',
      /Policy rest/,
    ],
    [
      'that fails open is denied by a policy that does not',
      [[['a', 'release', { failurePolicy: 'Ignore' }]]],
      [[A, B]],
      'release',
      /Policy b failed/,
    ],
    [
      "gets no evidence for a cluster-wide policy from a tenant's",
      [[A]],
      [
        [
          ['a', 'release', NO_EVIDENCE],
          ['shop/b', 'audit'],
        ],
      ],
      'audit',
      /Policy a failed: no policy names a signer/,
    ],
    [
      'is denied if a new label selector cannot be decided',
      [[A]],
      [[A, ['b', 'audit', inEnv('prod')]]],
      'both',
      UNDECIDED,
    ],
    [
      'is denied if its label selector has changed',
      [[['a', 'release', inEnv('prod')]]],
      [[['a', 'release', inEnv('dev')]]],
      'both',
      UNDECIDED,
    ],
    [
      "is denied if a policy that selects by labels now matches more than that policy's webhook",
      [
        [
          A,
          [
            'b',
            'audit',
            {
              ...inEnv('prod'),
              matchConditions: [{ name: 'x', expression: 'request.name == "x"' }],
            },
          ],
        ],
      ],
      [[A, ['b', 'audit', inEnv('prod')]]],
      'both',
      UNDECIDED,
    ],
    [
      'without hashes is denied if a name is unknown and a selector cannot be decided',
      [[A], NAMES_ONLY],
      [[['b', 'release', inEnv('prod')]]],
      'both',
      UNDECIDED,
    ],
    [
      'is denied if the cluster does not tell the labels',
      [[A]],
      [[A, ['b', 'audit', inEnv('prod')]], { api: 'down' }],
      'both',
      UNDECIDED,
    ],
  ])('%s', async (_, webhooks, functions, image, expected) => {
    const rollout = pair(await release(...functions), await release(...webhooks))
    const { verdict, status } = await (await startCluster(world, rollout))(images[image].tagged)
    expect(verdict === 'admitted' ? verdict : status.message).toMatch(expected)
  })

  test('advises no sync for static webhooks', async () => {
    const cluster = { kubernetes: '1.37', webhooks: { flavour: 'static' } }
    const [old, next] = [await release([A, B]), await release([A], { cluster })]
    const { warnings } = await (await startCluster(world, pair(next, old)))(images.both.tagged)
    expect(warnings.join()).toContain('install the files of `countersign webhooks`')
    expect(warnings.join()).not.toContain('sync')
  })

  test('leaves one warning, audit annotations and a metric, and a current one none', async () => {
    const [old, next] = [await release([A, ['b', 'audit', OWN_WEBHOOK]]), await release([A])]
    const decisions = () => next.lines.splice(0).filter(({ event }) => event === 'decision')
    const stale = await (await startCluster(world, pair(next, old)))(images.both.tagged)
    expect(stale.warnings).toEqual([STALE])
    const annotations = Object.entries(stale.auditAnnotations)
    expect(annotations.filter(([key]) => key.endsWith('/image-policy-stale-webhook'))).toHaveLength(
      4,
    )
    const logged = decisions()
    expect(new Set(logged.map(({ phase }) => phase))).toEqual(new Set(['mutate', 'validate']))
    for (const line of logged) {
      expect(line).toMatchObject({ staleWebhook: true, staleWebhooks: 1 })
      expect(JSON.stringify(line._aws)).toContain('"Name":"staleWebhooks"')
    }
    const metrics = new WorkerMetrics(next.config)
    for (const line of logged) metrics.count(line)
    expect(await formatSamples([await metrics.read(0, undefined)])).toContain(
      'countersign_stale_webhooks_total{cluster="prod",phase="validate"} 2\n',
    )
    // Every webhook evaluates the policy, but only the first asks the registry.
    expect(logged.filter(({ registryCalls }) => registryCalls !== 0)).toHaveLength(1)

    const current = await (await startCluster(world, pair(next, next)))(images.both.tagged)
    expect(current.warnings).toEqual([])
    expect(JSON.stringify([current.auditAnnotations, decisions()])).not.toMatch(/stale/i)
  })
})

describe('what no function can make up for', () => {
  test('a request that the old webhooks do not send is admitted', async () => {
    const rollout = pair(await release([A]), await release([['a', 'release', inNamespace('lab')]]))
    const create = await startCluster(world, rollout)
    expect((await create(images.audit.tagged, 'shop')).verdict).toBe('admitted')
  })

  test('a tag that only the policies of validate cover is not pinned', async () => {
    const [old, next] = [await release(SPLIT.slice(1)), await release(SPLIT)]
    const create = await startCluster(world, { ...pair(old, old), validate: next })
    expect((await create(images.both.tagged)).status.message).toContain('does not have a digest')
    expect((await create(images.both.pinned)).verdict).toBe('admitted')
  })
})

describe('the hashes in a URL', () => {
  const getPath = ({ validating }: Release) =>
    stringAt(objectsAt(validating, 'webhooks')[0]!, 'clientConfig', 'url').replace(/.*\/ivpol/, '')

  test('follow the names', async () => {
    expect(getPath(await release([A, B]))).toMatch(
      /^\/validate\/a\/b\/([0-9a-f]{12}-){2}[0-9a-f]{12}\.hash\.countersign\.dev$/,
    )
  })

  test('are valid in the path of a Service', async () => {
    const { policies } = await load([policyDocument()])
    const target = { kind: 'service', namespace: 'a', name: 'b' } as const
    const generated = await generateWebhooks(policies, {
      target,
      policySet: '0'.repeat(12),
    })
    expect(generated.errors).toEqual([])
    expect(generated.validating.webhooks[0]?.clientConfig.service?.path).toContain('.hash.')
  })

  test('cannot be the name of a policy', async () => {
    const name = getPath(await release([A])).replace('/validate/a/', '')
    expect(listed((await load([policyDocument({}, name)])).errors)).toEqual([
      expect.stringContaining('are reserved for the hashes in webhook URLs'),
    ])
  })
})
