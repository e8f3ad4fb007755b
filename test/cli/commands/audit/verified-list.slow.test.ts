import { describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, storedRun, storedWorkload } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import type { Setup } from './setup.ts'
import {
  cluster,
  deployed,
  PINNED,
  SIGNED,
  startForecasts,
  summarize,
  web,
} from './verified-list-setup.ts'

const { BARE, forecast, host, policy, run, signed, unsigned } = await startForecasts()

const readsLabels = { validations: [{ expression: `${SIGNED} && has(object.metadata.labels)` }] }
const readsTime = {
  validations: [{ expression: "time.now() > timestamp('2020-01-01T00:00:00Z')" }],
}
const DEFAULT_DENY = policy(
  {
    matchImageReferences: [{ glob: '*' }],
    attestors: [],
    validationConfigurations: { mutateDigest: false, verifyDigest: false },
    validations: [{ expression: 'true' }],
  },
  'default-deny',
)
const readsTier = {
  matchConditions: [{ name: 'a', expression: "object.metadata.labels.tier == 'strict'" }],
}

testVariants<[string, JsonObject[], string, Setup?]>(
  [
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
    [
      "beside default deny, a tag is a matter for its signer's policy",
      [web(signed.tagged)],
      '0 of 1, pin-pods signed',
      { policies: [DEFAULT_DENY, policy()], cluster: { pin: 'pods' } },
    ],
    [
      'a digest is not advised for a tag without a signer',
      [web('other.test/app:1')],
      '0 of 1, rejected default-deny',
      { policies: [DEFAULT_DENY, policy()] },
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
      '1 of 1, risk injected-image',
    ],
    [
      "an operator's Pod that we may have pinned is in doubt",
      [ownedPod('db', [signed.pinned], PINNED)],
      '0 of 1, foreign-tag signed',
    ],
    [
      "an operator's Pod with only a digest is too, since it may have named no tag",
      [ownedPod('db', [`${signed.reference}@${signed.digest}`], PINNED)],
      '0 of 1, foreign-tag signed',
    ],
    [
      'a Pod that is too large is named',
      [ownedPod('db', Array(201).fill('other.test/app:1'))],
      '0 of 1, too-large',
    ],
    [
      'a ValidatingPolicy that reads the time blocks',
      [web(signed.pinned)],
      '0 of 1, blocking-policy rule',
      { policies: [policy(), validatingDocument(readsTime)] },
    ],
    [
      'it does not block a Pod that its condition leaves out',
      [web(signed.pinned)],
      '1 of 1',
      {
        policies: [
          policy(),
          validatingDocument({
            ...readsTime,
            matchConditions: [{ name: 'a', expression: "request.namespace == 'tools'" }],
          }),
        ],
      },
    ],
    [
      'nor if it fails open',
      [web(signed.pinned)],
      '1 of 1',
      { policies: [policy(), validatingDocument({ ...readsTime, failurePolicy: 'Ignore' })] },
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
      'a policy that only audits keeps no list from the one beside it',
      [web(signed.pinned)],
      '1 of 1',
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
      '0 of 1, rewritten rewrite, tag signed',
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
  ],
  oneIn(3),
)('%s', async (_, objects, expected, setup) => {
  expect(summarize(await forecast(objects, setup))).toBe(expected)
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
        "up to 1 of 6 workloads would come back in an outage, once a refresh has put them on the verified list, unless the cluster's own admission policies stop them",
        'the verified list was not read: a dump does not include it',
        '4 workloads the template has no digest for an image that policy signed covers',
        'shop/CronJob/a, shop/CronJob/b, shop/CronJob/c and 1 more (--verbose)',
        "To fix it, write the digest into the workload's manifest, as IMAGE:TAG@sha256:…",
        '1 workload another webhook or an operator sets an image',
      ].join(' '),
    )
    expect((await print({ cluster }, '-v')).out).toContain(`shop/CronJob/d: ${signed.tagged}`)
  })

  test.each(['text', 'html'])('sets a risk apart from the reasons in %s', async (format) => {
    const injected = deployed('other.test/app:1', ['other.test/app:1', signed.pinned])
    const { out } = await run(injected, { policies: [policy()], cluster }, '-o', format)
    expect(out).toContain('1 of 1 workload would come back')
    expect(out).toContain(
      'would come back in an outage today, but its entry in the verified list names an injected image',
    )
  })

  test('has a card in the page', async () => {
    const { out } = await print({ cluster }, '-o', 'html')
    expect(out).toContain('In cluster prod, up to 1 of 6 workloads would come back in an outage')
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
