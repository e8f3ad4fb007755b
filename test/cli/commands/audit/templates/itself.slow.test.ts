import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { toWorkloadReport } from '#shared/tools/fleet/reports/from-audit.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { AUDIT, createDocuments, exception, start } from '#test/functions/default-deny/setup.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from '../setup.ts'
import { type Kind, toManifest, toPodManifest, toRestart, toStored } from './rewritten.ts'

const { world, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const { signer, defaultDeny } = createDocuments(world)
const ours = await world.push('shop/api', ['release'])
const bare = await world.push('shop/bare', [])
const origin = await world.push('hub/proxy', [])
const cached = await world.push('cache/hub/proxy', [])

const POLICIES = [signer('shop', 'release'), defaultDeny()]
const PODS_ONLY = { matchConditions: [{ name: 'pod', expression: 'request.kind.kind == "Pod"' }] }
const ON_PODS = {
  autogen: { podControllers: { controllers: [] } },
  matchConstraints: {
    resourceRules: [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
    ],
  },
}

const REWRITE = rewriting(origin.tagged, ours.tagged)

interface Project {
  policies?: object[]
  cluster?: object
}

const toSetup = ({ policies = POLICIES, cluster }: Project = {}) => ({
  policies,
  cluster: { pin: 'pods', ...cluster },
})
const rewritten = (kind: Kind = 'Deployment') => toStored(kind, [origin.tagged], [ours])
const changeTop = (
  metadata: JsonObject,
  [top, ...rest] = rewritten(),
): [JsonObject, ...object[]] => [withMetadata(top, metadata), ...rest]

describe('the audit agrees with admission about the restart of', () => {
  const DENIED = ['web cannot-restart', 1]

  testVariants<[string, [JsonObject, ...object[]], Project, (string | number)[]]>(
    [
      [
        'a Deployment that has the images of its Pods',
        toStored('Deployment', [ours.tagged], [ours]),
        {},
        [0],
      ],
      ['a Deployment whose Pods are rewritten', rewritten(), {}, DENIED],
      ['such a StatefulSet', rewritten('StatefulSet'), {}, DENIED],
      ['such a DaemonSet', rewritten('DaemonSet'), {}, DENIED],
      ['a template with a placeholder', toStored('Deployment', ['auto'], [ours]), {}, DENIED],
      [
        "a template that fails a signer's policy",
        toStored('Deployment', [bare.tagged], [ours]),
        { policies: POLICIES.slice(0, 1) },
        DENIED,
      ],
      [
        'a template whose tag is gone',
        toStored('Deployment', [`${bare.reference}:gone`], [ours]),
        { policies: POLICIES.slice(0, 1) },
        DENIED,
      ],
      [
        'a template that is excused under pin: workloads',
        rewritten(),
        { cluster: { pin: 'workloads' } },
        [0],
      ],
      [
        'a template that asks for that itself',
        changeTop({ annotations: { 'countersign.dev/pin': 'workloads' } }),
        {},
        [0],
      ],
      [
        'a template that is excused for having no tag',
        toStored('Deployment', [origin.pinned], [ours]),
        {},
        [0],
      ],
      [
        'a template that is excused since no policy matches its tag',
        toStored('Deployment', [bare.pinned, origin.tagged], [ours, origin]),
        { policies: POLICIES.slice(0, 1) },
        [0],
      ],
      [
        "an operator's StatefulSet, which is left to its Pods",
        changeTop(
          storedMetadata('web', { owner: ['example.com/v1', 'Database', 'db'] }),
          rewritten('StatefulSet'),
        ),
        {},
        [0],
      ],
      [
        'a workload that the webhooks leave out by its label',
        changeTop({ labels: { skip: 'yes' } }),
        {
          cluster: {
            webhooks: {
              objectSelector: { matchExpressions: [{ key: 'skip', operator: 'DoesNotExist' }] },
            },
          },
        },
        [0],
      ],
      [
        'a workload whose exception matches only Pods',
        toStored('Deployment', [origin.tagged], [origin]),
        { policies: [...POLICIES, exception(['default-deny'], PODS_ONLY)] },
        ['web skip', ...DENIED],
      ],
      [
        "a workload whose signer's policy matches only Pods",
        toStored('Deployment', [ours.tagged], [ours]),
        { policies: [signer('shop', 'release', ON_PODS), defaultDeny()] },
        DENIED,
      ],
      [
        'a workload that a MutatingPolicy rewrites',
        rewritten(),
        { policies: [...POLICIES, REWRITE] },
        [0],
      ],
      [
        'a workload whose Pods alone it rewrites',
        rewritten(),
        { policies: [...POLICIES, { ...REWRITE, spec: { ...REWRITE.spec, ...ON_PODS } }] },
        DENIED,
      ],
    ],
    oneIn(3),
  )('%s', async (_, objects, project, expected) => {
    const { policies, ...settings } = toSetup(project)
    const { admit } = await start(world, policies, settings)
    const { isAdmitted, denial } = await admit(...toRestart(objects[0]))
    expect((await audit(objects, toSetup(project))).found).toEqual(expected)
    expect(isAdmitted, denial).toBe(expected.at(-1) === 0)
  })
})

testVariants<[string, object[], Setup, (string | number)[]]>(
  [
    [
      'a failure that the Pods have too is reported once',
      toStored('Deployment', [origin.tagged], [origin]),
      {},
      ['web fail', 1],
    ],
    ['so is that of a manifest', [toManifest('Deployment', [origin.tagged])], {}, ['web fail', 1]],
    ['a running Job is never applied again', rewritten('Job'), {}, [0]],
    [
      'a template whose registry does not answer is unknown',
      toStored('Deployment', ['127.0.0.1:1/shop/api:1'], [ours]),
      { policies: [signer('shop', 'release', { matchImageReferences: [{ glob: '*' }] })] },
      ['web unknown', 2],
    ],
    [
      'a what-if counts it as new when default deny begins to deny',
      rewritten(),
      { policies: [signer('shop', 'release'), defaultDeny(AUDIT)], proposed: POLICIES },
      ['web cannot-restart new', 1],
    ],
    [
      'and not if it is denied today',
      rewritten(),
      { proposed: POLICIES },
      ['web cannot-restart', 0],
    ],
  ],
  oneIn(3),
)('%s', async (_, objects, setup, expected) => {
  expect((await audit(objects, { ...toSetup(), ...setup })).found).toEqual(expected)
})

test("the finding about a manifest whose Pod passes says that it is the workload's", async () => {
  const policies = [signer('shop', 'release', ON_PODS), defaultDeny()]
  const { workloads } = await audit([toManifest('Job', [ours.tagged])], toSetup({ policies }))
  expect(workloads[0]?.findings).toMatchObject([{ type: 'fail', isOfWorkload: true }])
})

test('a finding names only the image that the Pods do not have, in every format', async () => {
  const objects = toStored('Deployment', [origin.tagged, cached.tagged], [ours, cached])
  const { report, workloads } = await audit(objects, toSetup())
  expect(workloads[0]?.findings).toMatchObject([
    { type: 'fail', images: [{ image: cached.tagged }] },
    {
      type: 'cannot-restart',
      images: [{ image: origin.tagged }],
      template: { kind: 'Deployment', name: 'web' },
      isOfWorkload: true,
    },
  ])
  const outputs = [
    (await run(objects, toSetup())).out,
    (await run(objects, toSetup(), '-o', 'csv')).out,
    JSON.stringify(toWorkloadReport(workloads[0]!, report)),
  ]
  for (const output of outputs) expect(output).toContain('the Deployment itself would fail')
})

test('a workload with the images of its Pods asks the registry no more than they do', async () => {
  const count = async (objects: readonly object[]) => {
    world.reset()
    await audit(objects, toSetup())
    return world.registry.requests.length
  }
  const objects = toStored('Deployment', [ours.tagged], [ours])
  expect(await count(objects)).toBe(await count(objects.slice(-1)))
})

describe('--print-exceptions', () => {
  const date = new Date(Date.now() + 30 * 24 * 60 * 60 * 1000).toISOString().slice(0, 10)
  // A dump needs a running Pod.
  const other = runningPod('other', [runs(ours)])

  async function print(objects: readonly object[], project: Project = {}) {
    const flags = ['--print-exceptions', '--expires', date]
    const { code, out, err } = await run([other, ...objects], toSetup(project), ...flags)
    expect(code, err).toBe(0)
    const printed = [...parseAllDocuments(out)].map((each) => each.toJS())
    const images = Object.fromEntries(printed.map((each) => [each.metadata.name, each.spec.images]))
    return { images, policies: [...(project.policies ?? POLICIES), ...printed] }
  }

  testVariants<[Kind, string, string]>(
    [
      ['Deployment', 'pods', origin.tagged],
      ['Deployment', 'workloads', origin.tagged],
      ['Deployment', 'pods', 'auto'],
      ['StatefulSet', 'pods', origin.tagged],
      ['CronJob', 'pods', origin.tagged],
    ],
    oneIn(3),
  )(
    'lets a rewritten %s in under pin: %s, and no Pod with the name of its template',
    async (kind, pin, name) => {
      const [objects, cluster] = [toStored(kind, [name], [cached]), { pin }]
      const { images, policies } = await print(objects, { cluster })
      expect(images).toEqual({
        'default-deny-shop': [cached.tagged],
        'default-deny-shop-templates': [name],
      })
      expect((await print(objects, { policies, cluster })).images).toEqual({})
      const { report } = await audit([other, ...objects], toSetup({ policies, cluster }))
      expect([report.exitCode, report.exceptions.map(({ workloads }) => workloads.length)]).toEqual(
        [0, [1, 1]],
      )

      const { admit } = await start(world, policies, { cluster })
      const below = toManifest(kind === 'CronJob' ? 'Job' : 'ReplicaSet', [name])
      const results = [
        await admit(toManifest(kind, [name])),
        await admit(...toRestart(objects[0])),
        await admit(below),
        await admit(toPodManifest(cached.tagged)),
        await admit(toPodManifest(name)),
      ]
      expect(results.map(({ denial }) => denial)).toEqual([
        ...Array(4).fill(undefined),
        expect.stringContaining('no policy names a signer'),
      ])
    },
  )

  test.each<[string, object[]]>([
    ['if another Pod runs it', [...rewritten(), runningPod('proxy', [runs(origin)])]],
    ['if no Pod of the workload was seen', [toManifest('Deployment', [origin.tagged])]],
  ])('exempts the name for Pods too %s', async (_, objects) => {
    expect((await print(objects)).images).toEqual({ 'default-deny-shop': [origin.tagged] })
  })

  test('costs no workload its place on the verified list', async () => {
    const objects = [
      ...toStored('Deployment', [origin.tagged], [cached]),
      ...toStored('Deployment', [ours.pinned], [{ ...ours, tagged: ours.pinned }], 'api'),
    ]
    const { policies } = await print(objects)
    const forecast = async (some: object[]) => {
      const setup = toSetup({ policies: some, cluster: { replacements: { validHours: 24 } } })
      return (await audit(objects, setup)).report.clusters[0]?.replacements
    }
    expect(await forecast(policies)).toEqual(await forecast(policies.slice(0, -1)))
    expect(await forecast(policies)).toMatchObject({ workloads: 2, comeBack: 2 })
  })
})
