import { describe, expect, test } from 'vitest'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import {
  deployed,
  exception,
  PINNED,
  startForecasts,
  summarize,
  web,
} from './verified-list-setup.ts'

const { forecast, host, policy, signed, unsigned, world } = await startForecasts()

type Row = [name: string, objects: JsonObject[], documents: object[], expected: string]

async function check(...[, objects, documents, expected]: Row): Promise<void> {
  const count = await forecast(objects, { policies: [policy(), ...documents] })
  expect(summarize(count)).toBe(expected)
}

const inHours = (hours: number) => new Date(Date.now() + hours * HOUR_MS).toISOString()
const when = (expression: string) => ({ matchConditions: [{ name: 'a', expression }] })
const VENDOR = { images: [`${host}/unsigned*`] }
const BY_LABEL = when("object.metadata.?labels.?team.orValue('') == 'vendor'")
const LABELLED = { labels: { team: 'vendor' } }
const LACKS_TEAM = '!object.metadata.?labels.?team.hasValue()'
const IGNORE = { failurePolicy: 'Ignore' }

describe('an exempt image', () => {
  testVariants<Row>(
    [
      ['comes back as a tag', [web(unsigned.tagged)], [exception(VENDOR)], '1 of 1'],
      [
        'comes back in an operator',
        [ownedPod('db', [unsigned.pinned], PINNED)],
        [exception(VENDOR)],
        '1 of 1',
      ],
      [
        'comes back as a sidecar',
        deployed(signed.pinned, [signed.pinned, unsigned.pinned], PINNED),
        [exception(VENDOR)],
        '1 of 1',
      ],
      [
        'does not in another namespace',
        [web(unsigned.pinned)],
        [exception({ ...VENDOR, ...when("request.namespace == 'tools'") })],
        '0 of 1, rejected signed',
      ],
      [
        'gets no advice to pin if the exception reads labels',
        [web(unsigned.tagged, LABELLED)],
        [exception({ ...VENDOR, ...BY_LABEL })],
        '0 of 1, exception',
      ],
      [
        'is named with its digest too',
        [web(unsigned.pinned, LABELLED)],
        [exception({ ...VENDOR, ...BY_LABEL })],
        '0 of 1, exception',
      ],
      [
        'is not taken for exempt by the exception of other Pods',
        [web(signed.tagged)],
        [exception(BY_LABEL)],
        '0 of 1, tag signed',
      ],
      [
        'hides no tag beside it',
        [storedWorkload('Deployment', 'web', [unsigned.pinned, signed.tagged], LABELLED)],
        [exception({ ...VENDOR, ...BY_LABEL })],
        '0 of 1, exception, tag signed',
      ],
      [
        'is at risk if the exception ends today',
        [web(unsigned.tagged)],
        [exception({ ...VENDOR, expiresAt: inHours(3) })],
        '1 of 1, risk exception-ends',
      ],
      [
        'is not if it ends next week',
        [web(unsigned.tagged)],
        [exception({ ...VENDOR, expiresAt: inHours(168) })],
        '1 of 1',
      ],
      [
        'is not if it is signed',
        [web(signed.pinned)],
        [exception({ expiresAt: inHours(3) })],
        '1 of 1',
      ],
    ],
    oneIn(3),
  )('%s', check)
})

describe('an exempt tag', () => {
  const requiring = (test: string) =>
    validatingDocument({ validations: [{ expression: `object.spec.containers.all(c, ${test})` }] })
  const DIGESTS = [exception(VENDOR), requiring("c.image.contains('@')")]
  const BARE = '0 of 1, violation rule'

  testVariants<Row>(
    [
      ['fails a policy that requires digests', [web(unsigned.tagged)], DIGESTS, BARE],
      [
        'does so although the running Pod has a digest',
        deployed(unsigned.tagged, [`${unsigned.tagged}@${unsigned.digest}`], PINNED),
        DIGESTS,
        BARE,
      ],
      [
        'does so as a sidecar',
        deployed(signed.pinned, [signed.pinned, `${unsigned.tagged}@${unsigned.digest}`], PINNED),
        DIGESTS,
        BARE,
      ],
      [
        'passes it with the advised digest',
        [web(`${unsigned.reference}@${unsigned.digest}`)],
        DIGESTS,
        '1 of 1',
      ],
      [
        'comes back if its exception names that tag',
        [web(unsigned.tagged)],
        [exception({ images: [unsigned.tagged] })],
        '1 of 1',
      ],
    ],
    oneIn(3),
  )('%s', check)
})

describe('a ValidatingPolicy', () => {
  const validations = [{ expression: "object.metadata.?labels.?team.orValue('') != ''" }]
  const rule = validatingDocument({ validations })
  const resourceRules = [
    { apiGroups: ['batch'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['jobs'] },
  ]
  const ofJobs = (expression: string) =>
    validatingDocument({ matchConstraints: { resourceRules }, validations: [{ expression }] })
  const report = storedWorkload('CronJob', 'report', [signed.pinned])
  const exempting = (spec = {}) => exception(spec, 'ValidatingPolicy')

  testVariants<Row>(
    [
      ['lets a workload that passes come back', [web(signed.pinned, LABELLED)], [rule], '1 of 1'],
      ['stops a violator', [web(signed.pinned)], [rule], '0 of 1, violation rule'],
      [
        "stops an operator's violator",
        [ownedPod('db', [signed.pinned])],
        [rule],
        '0 of 1, violation rule',
      ],
      ['lets an exempt violator come back', [web(signed.pinned)], [rule, exempting()], '1 of 1'],
      [
        'warns if that exception ends today',
        [web(signed.pinned)],
        [rule, exempting({ expiresAt: inHours(3) })],
        '1 of 1, risk exception-ends',
      ],
      [
        "lets a CronJob's Job through",
        [report],
        [ofJobs('object.spec.backoffLimit == 6')],
        '1 of 1',
      ],
      [
        'stops a CronJob whose Job violates it',
        [report, web(signed.pinned)],
        [ofJobs('has(object.spec.ttlSecondsAfterFinished)')],
        '1 of 2, violation rule',
      ],
      [
        'stops what only a mutation that fails open repairs',
        [web(signed.pinned)],
        [rule, labelling('team', 'team', "'shop'", IGNORE)],
        '0 of 1, skipped-mutation rule',
      ],
      [
        "warns of an operator's Pod that such a mutation may have repaired",
        [ownedPod('db', [signed.pinned], LABELLED)],
        [rule, labelling('team', 'team', "'shop'", { ...IGNORE, ...when(LACKS_TEAM) })],
        '1 of 1, risk stored-mutation',
      ],
      [
        "does not warn of it for another namespace's mutation",
        [ownedPod('db', [signed.pinned], LABELLED)],
        [rule, labelling('tools/team', 'team', "'shop'", IGNORE)],
        '1 of 1',
      ],
      [
        'does not warn of a template that has the label',
        [web(signed.pinned, LABELLED)],
        [rule, labelling('team', 'team', "'shop'", IGNORE)],
        '1 of 1',
      ],
      [
        'passes what another webhook repairs',
        deployed(signed.pinned, [signed.pinned], LABELLED),
        [rule],
        '1 of 1',
      ],
    ],
    oneIn(3),
  )('%s', check)
})

describe('a policy that needs the functions for the deletion of a Pod', () => {
  const resourceRules = [
    { apiGroups: [''], apiVersions: ['v1'], operations: ['DELETE'], resources: ['pods'] },
  ]
  const timed = (constraints = {}) =>
    validatingDocument({
      matchConstraints: { resourceRules, ...constraints },
      validations: [{ expression: 'time.now().getHours() < 25' }],
    })
  const images = policy({ matchConstraints: { resourceRules } }, 'deleting')
  const db = { ...web(signed.pinned), kind: 'StatefulSet' }
  const operated = ownedPod('db', [signed.pinned])
  const BLOCKED = '0 of 1, blocking-policy rule'

  testVariants<Row>(
    [
      ['stops a StatefulSet', [db], [timed()], BLOCKED],
      ['does so as an image policy', [db], [images], '0 of 1, blocking-policy deleting'],
      ['stops a DaemonSet', [{ ...db, kind: 'DaemonSet' }], [timed()], BLOCKED],
      ["stops an operator's Pod with a fixed name", [operated], [timed()], BLOCKED],
      [
        'does not stop one with a generated name',
        [withMetadata(operated, { generateName: 'db-' })],
        [timed()],
        '1 of 1',
      ],
      ['does not stop a Deployment', [web(signed.pinned)], [timed()], '1 of 1'],
      [
        'does not stop a StatefulSet that it does not select',
        [db],
        [timed({ objectSelector: { matchLabels: { team: 'vendor' } } })],
        '1 of 1',
      ],
    ],
    oneIn(3),
  )('%s', check)
})

describe('an injected sidecar', async () => {
  const app = 'other.test/app:1'
  const old = await world.push('mesh', [])
  const next = `${old.reference}@${(await world.push('mesh', ['release'])).digest}`

  /** A Deployment whose Pod was created on this day, with this sidecar. */
  function meshed(
    name: string,
    sidecar: string,
    day: number,
    annotations = {},
    namespace = 'shop',
  ) {
    const options = { namespace }
    const pod = ownedPod(`${name}-1-a`, [app, sidecar], {
      ...options,
      annotations,
      owner: ['apps/v1', 'ReplicaSet', `${name}-1`],
    })
    return [
      storedWorkload('Deployment', name, [app], options),
      storedWorkload('ReplicaSet', `${name}-1`, [app], {
        ...options,
        owner: ['apps/v1', 'Deployment', name],
      }),
      withMetadata(pod, { creationTimestamp: `2026-01-0${day}T00:00:00Z` }),
    ]
  }

  testVariants<Row>(
    [
      ['is no risk if no policy covers it', meshed('a', 'other.test/mesh:1', 1), [], '1 of 1'],
      [
        'is that of the newest Pod after an upgrade',
        [...meshed('a', old.tagged, 1), ...meshed('b', next, 2)],
        [],
        '2 of 2, risk injected-image',
      ],
      [
        'is so if the upgrade is for the worse',
        [...meshed('a', next, 1), ...meshed('b', old.tagged, 2)],
        [],
        '0 of 2, foreign-tag signed',
      ],
      [
        'is not that of a Pod that chooses its own',
        [...meshed('a', next, 1), ...meshed('b', old.tagged, 2, { proxy: old.tagged })],
        [],
        '1 of 2, foreign-tag signed, risk injected-image',
      ],
      [
        'is not that of another namespace',
        [...meshed('a', next, 1), ...meshed('b', old.tagged, 2, {}, 'tools')],
        [],
        '1 of 2, foreign-tag signed, risk injected-image',
      ],
    ],
    oneIn(3),
  )('%s', check)
})

describe('the advice for a tag', () => {
  const { spec } = web(signed.tagged)
  const job = { ...web(signed.tagged), apiVersion: 'batch/v1', kind: 'Job', spec: objectAt(spec) }

  test.each<[string, JsonObject, RegExp]>([
    ['offers a Deployment a restart', web(signed.tagged), /rollout restart/],
    ['offers a CronJob none', storedWorkload('CronJob', 'a', [signed.tagged]), /sha256:…$/],
    ['knows that a Job cannot change', job, /^create the Job again/],
    [
      "sends an operator's Deployment to its owner",
      web(signed.tagged, { owner: ['example.com/v1', 'Shop', 'a'] }),
      /resource that owns/,
    ],
  ])('%s', async (_, workload, fix) => {
    expect((await forecast([workload]))?.blocked).toMatchObject([
      { reason: 'tag', fix: expect.stringMatching(fix) },
    ])
  })

  test('comes together with that for a sidecar which may be a tag', async () => {
    const sidecar = await world.push('sidecar', ['release'])
    const count = await forecast(deployed(signed.tagged, [signed.pinned, sidecar.pinned], PINNED))
    expect(summarize(count)).toBe('0 of 1, foreign-tag signed, tag signed')
  })

  test('says at once that the digest which runs is not signed', async () => {
    const count = await forecast(deployed(unsigned.tagged, [unsigned.pinned], PINNED))
    expect(summarize(count)).toBe('0 of 1, rejected signed, tag signed')
  })
})
