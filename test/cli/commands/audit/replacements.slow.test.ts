import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import type { ReplacementCount } from '#shared/tools/fleet/audit/report.ts'
import { checkWebhooks } from '#shared/tools/fleet/inspect/cluster/other-cluster.ts'
import { createList } from '#shared/tools/fleet/rbac/replacements.ts'
import { countReplacements } from '#shared/tools/fleet/replacements/count.ts'
import { formatRules, getValidity } from '#shared/tools/fleet/replacements/role.ts'
import { findReplacementLists } from '#shared/tools/webhook/replacements/cluster.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, serveObjects, storedRun, storedWorkload } from '#test/fakes/workloads.ts'
import {
  keyAttestor,
  POD_RULE,
  policyDocument,
  validatingDocument,
} from '#test/shared/policy/documents.ts'
import { type Setup, startAudits } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits()
const { host } = world.registry

const cluster = { replacements: { validHours: 24 } }
const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'
const policy = (spec: object = {}, name = 'signed') =>
  policyDocument(
    {
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
      matchImageReferences: [{ glob: `${host}/*` }],
      attestors: [keyAttestor('release', { data: world.keys.release })],
      validations: [{ expression: SIGNED }],
      ...spec,
    },
    name,
  )
const readsLabels = { validations: [{ expression: `${SIGNED} && has(object.metadata.labels)` }] }
const readsTier = {
  matchConditions: [{ name: 'a', expression: "object.metadata.labels.tier == 'strict'" }],
}
const web = (image: string, options = {}) => storedWorkload('Deployment', 'web', [image], options)
/** A dump needs a Pod. This one has no controller, and so is not counted. */
const BARE = runningPod('bare', [[signed.pinned, '']])
const PINNED = { annotations: { [OUTCOMES_ANNOTATION]: '{}' } }

/** A Deployment with a running Pod that has these images. */
function deployed(template: string, running: readonly string[], options = {}): JsonObject[] {
  return [
    web(template),
    storedWorkload('ReplicaSet', 'web-1', [template], { owner: ['apps/v1', 'Deployment', 'web'] }),
    ownedPod('web-1-a', running, { owner: ['apps/v1', 'ReplicaSet', 'web-1'], ...options }),
  ]
}

function summarize(count: ReplacementCount | undefined): string {
  const reasons = count?.blocked.map(({ reason, policy }) => [reason, policy].join(' ').trim())
  return [`${count?.comeBack} of ${count?.workloads}`, ...(reasons ?? [])].join(', ')
}

test.each<[string, JsonObject[], string, Setup?]>([
  ['a pinned template comes back', deployed(signed.pinned, [signed.pinned], PINNED), '1 of 1'],
  ['so does a CronJob between runs', [storedWorkload('CronJob', 'a', [signed.pinned])], '1 of 1'],
  ['so does a tag that no policy covers', [web('other.test/app:1')], '1 of 1'],
  [
    'so does what the webhooks leave out',
    [web(unsigned.tagged, { namespace: 'kube-system' })],
    '1 of 1',
  ],
  [
    'a tag in the template counts, and not the pinned Pod',
    deployed(signed.tagged, [signed.pinned], PINNED),
    '0 of 1, tag signed',
  ],
  [
    'pin: pods is named',
    [web(signed.tagged)],
    '0 of 1, pin-pods signed',
    { cluster: { pin: 'pods' } },
  ],
  [
    "so is a workload's own choice of it",
    [withMetadata(web(signed.tagged), { annotations: { [PIN_ANNOTATION]: 'pods' } })],
    '0 of 1, pin-pods signed',
  ],
  [
    'it is not named for a workload that chooses to be pinned',
    [withMetadata(web(signed.tagged), { annotations: { [PIN_ANNOTATION]: 'workloads' } })],
    '0 of 1, tag signed',
    { cluster: { pin: 'pods' } },
  ],
  [
    "a sidecar counts that only a CronJob's finished Pod shows",
    storedRun('a', [signed.pinned], [signed.pinned, signed.tagged]),
    '0 of 1, foreign-tag signed',
  ],
  ['an unsigned image does not come back', [web(unsigned.pinned)], '0 of 1, rejected signed'],
  [
    'break-glass is set aside',
    [
      storedNamespace('open', { 'countersign.dev/break-glass': 'true' }),
      web(unsigned.pinned, { namespace: 'open' }),
    ],
    '0 of 1, rejected signed',
  ],
  [
    'an injected sidecar has to pass',
    deployed(signed.pinned, [signed.pinned, unsigned.pinned]),
    '0 of 1, rejected signed',
  ],
  [
    'a sidecar that we may have pinned is in doubt',
    deployed('other.test/app:1', ['other.test/app:1', signed.pinned], PINNED),
    '0 of 1, foreign-tag signed',
  ],
  [
    'a sidecar that came with its digest is not',
    deployed('other.test/app:1', ['other.test/app:1', signed.pinned]),
    '1 of 1',
  ],
  [
    "an operator's Pod that we may have pinned is in doubt",
    [ownedPod('db', [signed.pinned], PINNED)],
    '0 of 1, foreign-tag signed',
  ],
  [
    "an operator's Pod with only a digest is not",
    [ownedPod('db', [`${signed.reference}@${signed.digest}`], PINNED)],
    '1 of 1',
  ],
  [
    'a Pod that is too large is named',
    [ownedPod('db', Array(201).fill('other.test/app:1'))],
    '0 of 1, too-large',
  ],
  [
    'a ValidatingPolicy blocks',
    [web(signed.pinned)],
    '0 of 1, blocking-policy rule',
    { policies: [policy(), validatingDocument()] },
  ],
  [
    'it does not block a Pod that its condition leaves out',
    [web(signed.pinned)],
    '1 of 1',
    {
      policies: [
        policy(),
        validatingDocument({
          matchConditions: [{ name: 'a', expression: "request.namespace == 'tools'" }],
        }),
      ],
    },
  ],
  [
    'nor if it fails open',
    [web(signed.pinned)],
    '1 of 1',
    { policies: [policy(), validatingDocument({ failurePolicy: 'Ignore' })] },
  ],
  [
    'an image policy that reads labels blocks its whole webhook',
    [web(signed.pinned)],
    '0 of 1, blocking-policy b',
    { policies: [policy(), policy(readsLabels, 'b')] },
  ],
  [
    'it blocks under failurePolicy: Ignore too, which does not cover a registry',
    [web(signed.pinned)],
    '0 of 1, blocking-policy signed',
    { policies: [policy({ ...readsLabels, failurePolicy: 'Ignore' })] },
  ],
  [
    'a policy that only audits can keep a list from the one beside it',
    [web(signed.pinned)],
    '0 of 1, shared-webhook signed',
    {
      policies: [
        policy({ failurePolicy: 'Ignore' }),
        policy({ ...readsLabels, failurePolicy: 'Ignore', validationActions: ['Audit'] }, 'b'),
      ],
    },
  ],
  [
    'a match condition that fails stops a listed Pod',
    [
      ownedPod('with', [signed.pinned], { labels: { tier: 'strict' } }),
      ownedPod('other', [unsigned.pinned], { labels: { tier: 'other' } }),
      ownedPod('without', [signed.pinned]),
      web(signed.pinned),
    ],
    '2 of 4, match-condition signed',
    { policies: [policy(readsTier)] },
  ],
  [
    'it does not under failurePolicy: Ignore',
    [web(signed.pinned)],
    '1 of 1',
    { policies: [policy({ ...readsTier, failurePolicy: 'Ignore' })] },
  ],
  [
    'a policy that is asked about Jobs stops a CronJob only',
    [
      web(signed.pinned, { labels: { a: 'b' } }),
      storedWorkload('CronJob', 'a', [signed.pinned], { labels: { a: 'b' } }),
    ],
    '1 of 2, job signed',
    {
      policies: [
        policy({
          matchConditions: [{ name: 'a', expression: "request.userInfo.username != 'x'" }],
        }),
      ],
    },
  ],
  [
    'a template is judged after MutatingPolicies',
    [web(signed.tagged.replace(host, 'other.test'))],
    '0 of 1, tag signed',
    {
      policies: [
        policy(),
        {
          ...rewriting('other.test', host),
          spec: { ...rewriting('other.test', host).spec, failurePolicy: 'Ignore' },
        },
      ],
    },
  ],
])('%s', async (_, objects, expected, setup) => {
  const { report } = await audit([BARE, ...objects], {
    policies: [policy()],
    ...setup,
    cluster: { ...cluster, ...setup?.cluster },
  })
  expect(summarize(report.clusters[0]?.replacements)).toBe(expected)
})

describe("the cluster's list", () => {
  test.each([
    ['has the entry', {}, '1 of 1'],
    ['lacks it', { image: unsigned.pinned }, '0 of 1, not-listed'],
    ['has it under other policies', { hash: 'abc' }, '0 of 1, not-listed'],
    ['has let it expire', { hours: -48 }, '0 of 1, not-listed'],
    ['has lost its binding', { refused: { clusterrolebindings: 404 } }, '0 of 1, no-list'],
    ['is asked by the webhooks', { asks: (hash: string) => hash }, '1 of 1'],
    ['is not asked by outdated ones', { asks: () => 'abc' }, '0 of 1, not-asked'],
    ['is not asked without the condition', { asks: () => undefined }, '0 of 1, not-asked'],
    ['has it while the registry wants a login', { isDown: true, status: 401 }, '1 of 1'],
    ['may not be read', { refused: { clusterroles: 403 } }, '1 of 1 unread'],
    ['has it while the registry is down', { isDown: true }, '1 of 1'],
    ['lacks it while the registry is down', { isDown: true, hash: 'abc' }, '0 of 1, unavailable'],
  ] as [
    string,
    {
      image?: string
      hash?: string
      hours?: number
      refused?: Record<string, number>
      isDown?: boolean
      status?: number
      asks?: (hash: string) => string | undefined
    },
    string,
  ][])('%s', async (_, row, expected) => {
    const deployment = await deploymentOf(
      [policy()],
      { registries: { plainHttp: [host] } },
      cluster,
    )
    const files = { deployment, cluster: deployment.config.clusters[0]!, hash: nodeHash }
    const { lists } = await findReplacementLists(files)
    const { image = signed.pinned, hash = lists[0]!.hash, hours = 0 } = row
    const validity = getValidity({ validHours: 24, now: Date.now() + hours * 3_600_000 })
    const { role, binding } = JSON.parse(JSON.stringify(createList('prod')))
    const rules = formatRules([{ hash, name: `shop 1=${image} 0= 0=`, ...validity }])
    const api = serveObjects(
      [web(signed.pinned), { ...role, rules }, binding],
      (each) => row.refused?.[each],
    )
    const { signal } = new AbortController()
    const expression = row.asks?.(hash)
    const webhook = {
      clientConfig: { url: `https://functions.test/v1/prod/${TOKEN}/ivpol/validate` },
      matchConditions: expression ? [{ name: 'countersign.dev/not-listed', expression }] : [],
    }
    const stored = new KubeClient(
      async () => Response.json({ items: [{ webhooks: [webhook] }] }),
      signal,
    )
    const applied = row.asks && (await checkWebhooks(stored, files, 'context'))
    const connect = async () => new KubeClient(api, signal)
    const target = { cluster: files.cluster, connect, getWebhooks: () => applied }
    if (row.isDown) world.registry.failures.add({ kind: 'status', status: row.status ?? 503 })
    const { clusters } = await auditClusters(deployment, [target], {
      platform: { env: ENV, log: () => undefined, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES },
      signal,
      countReplacements: (_, ...rest) => countReplacements(files, ...rest),
    }).finally(world.reset)
    const count = clusters[0]?.replacements
    expect(`${summarize(count)}${count?.listUnread ? ' unread' : ''}`).toBe(expected)
  })
})

describe('the output', () => {
  const objects = [
    BARE,
    web(signed.pinned),
    ...['a', 'b', 'c', 'd'].map((name) => storedWorkload('CronJob', name, [signed.tagged])),
    ownedPod('db', [signed.pinned], PINNED),
  ]
  const print = (setup: Setup, ...args: string[]) =>
    run(objects, { policies: [policy()], ...setup }, ...args)

  test('groups the workloads by reason, and keeps the exit code', async () => {
    const { out, code } = await print({ cluster })
    expect(code).toBe(0)
    expect(out.replaceAll(host, 'HOST').replace(/\s+/g, ' ')).toContain(
      [
        '1 of 6 workloads would come back in an outage, once a refresh has listed them',
        'the verified list was not read: a dump does not have it',
        '4 workloads the template has no digest for an image that policy signed covers',
        'shop/CronJob/a, shop/CronJob/b, shop/CronJob/c and 1 more (--verbose)',
        'To fix it, write the digest into the template, as IMAGE:TAG@sha256:…',
        '1 workload another webhook or an operator writes an image',
      ].join(' '),
    )
    expect((await print({ cluster }, '-v')).out).toContain(`shop/CronJob/d: ${signed.tagged}`)
  })

  test('has a card in the page', async () => {
    const { out } = await print({ cluster }, '-o', 'html')
    expect(out).toContain('In cluster prod, 1 of 6 workloads would come back in an outage')
    expect(out).toContain(`shop/Database/db (${signed.tagged})`)
  })

  test.each<[string, Setup]>([
    ['without the key', {}],
    ['under --policies', { cluster, proposed: [policy()] }],
  ])('says nothing of it %s', async (_, setup) => {
    for (const format of ['text', 'json', 'html']) {
      const { out, code } = await print(setup, '-o', format)
      expect(code).toBe(0)
      expect(out).not.toMatch(/come ?back|replacements/i)
    }
  })
})
