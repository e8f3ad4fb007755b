import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { START } from '#test/fakes/world.ts'
import { AUDIT, forEvery, PINNING } from '#test/functions/default-deny/setup.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import { useProject } from './default-deny-setup.ts'

const {
  acme,
  blocked,
  blockedDigest,
  blockList,
  defaultDeny,
  exempting,
  exemptingAllOf,
  exporter,
  inNamespaces,
  matching,
  openCluster,
  pod,
  scan,
  selecting,
  shop,
  signer,
  stopRegistry,
  stranger,
  timeout,
  tools,
  unsigned,
  WEB_TIER,
  web,
  world,
} = await useProject()

const SIGNED = [pod(web.pinned), pod(exporter.tagged)]
const FORBIDDEN = [pod(stranger.pinned), pod(unsigned.pinned)]
const repeat = (value: boolean, pods: readonly JsonObject[]) => pods.map(() => value)

/** Checks what runs, what comes back, and that the audit foretells it. */
async function expectBack(documents: object[], back: JsonObject[], denied: JsonObject[]) {
  const deployed = await openCluster([...back, ...denied]).deploy(documents)
  const expected = [...repeat(true, back), ...repeat(false, denied)]
  expect(await deployed.run()).toEqual(expected)
  expect(await deployed.comeBack()).toEqual(expected)
  expect((await deployed.forecast()).comeBack).toBe(back.length)
}

describe('signed and exempt workloads come back, and no others', () => {
  const exempt = exemptingAllOf([tools.reference], ['default-deny', 'scan'])

  testVariants<[string, object[]]>(
    [
      ['if default deny is limited to a namespace', [defaultDeny(inNamespaces('shop')), acme()]],
      ['if it has a timeout, and pins', [defaultDeny({ ...timeout(5), ...PINNING }), acme()]],
      ['if it has no match condition', [defaultDeny({ matchConditions: [] }), acme()]],
      ['if a signer has a timeout', [defaultDeny(), acme(timeout(20))]],
      ['if a signer is limited to that namespace', [defaultDeny(), acme(inNamespaces('shop'))]],
      ['if a signer of the same webhook has other rules', [defaultDeny(), acme(withPodRules())]],
    ],
    oneIn(6),
  )('beside a required scan, %s', async (_, documents) => {
    const back = [...SIGNED, pod(tools.tagged)]
    await expectBack([shop(), scan(), exempt, ...documents], back, FORBIDDEN)
  })

  function withPodRules() {
    return selecting({
      resourceRules: defaultDeny().spec.matchConstraints.resourceRules.slice(0, 1),
    })
  }
})

describe("a signer's policy counts for no entry", () => {
  const WEB = pod(exporter.pinned, { labels: { tier: 'web' } })
  const ofWebTier = [
    { name: 'c', expression: "object.metadata.?labels.?tier.orValue('') == 'web'" },
  ]
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const named = { ...rule, resourceNames: ['acmeexporter10'] }
  const readsLabels = forEvery(
    '!has(object.metadata.labels.tier) || verifyImageSignatures(i, [attestors.project]) > 0',
  )

  testVariants<[string, object]>(
    [
      ['with an objectSelector', WEB_TIER],
      ['with a match condition on labels', { matchConditions: ofWebTier }],
      ['that excludes a name', selecting({ excludeResourceRules: [named] })],
      ['that reads labels', { ...readsLabels, validationConfigurations: { required: false } }],
    ],
    (_, at) => [0, 3].includes(at),
  )('%s, since another Pod has the same entry', async (_, spec) => {
    const other = pod(exporter.pinned)
    const deployed = await openCluster([WEB]).deploy([defaultDeny(), shop(), acme(spec)])
    expect(await deployed.run([WEB, other])).toEqual([true, false])
    expect(await deployed.comeBack([WEB, other])).toEqual([false, false])
  })

  testVariants<[string, object]>(
    [
      ['of another namespace', inNamespaces('tools')],
      ['that does not deny', AUDIT],
      [
        'whose condition is false for new Pods',
        { matchConditions: [{ name: 'c', expression: 'oldObject != null' }] },
      ],
    ],
    oneIn(3),
  )('%s', async (_, spec) => {
    await expectBack([defaultDeny(), shop(), acme(spec)], [pod(web.pinned)], [pod(exporter.pinned)])
  })

  test('unless default deny has the same objectSelector', FULL_ONLY, async () => {
    const stranded = pod(stranger.pinned, { labels: { tier: 'web' } })
    await expectBack(
      [defaultDeny(WEB_TIER), acme({ ...WEB_TIER, ...timeout(5) })],
      [WEB],
      [stranded],
    )
  })

  test(
    'unless default deny has the same namespaceSelector, which the functions cannot read',
    FULL_ONLY,
    async () => {
      const selector = { matchExpressions: [{ key: 'free', operator: 'DoesNotExist' }] }
      const byLabel = selecting({ namespaceSelector: selector })
      const documents = [defaultDeny(byLabel), shop(byLabel), acme({ ...byLabel, ...timeout(5) })]
      await expectBack(documents, [pod(web.pinned), pod(exporter.pinned)], [pod(stranger.pinned)])
    },
  )
})

test('the webhooks from before a signer keep their entries, and get none that rests on it', async () => {
  const cluster = openCluster([pod(web.pinned), pod(exporter.pinned)])
  const before = await cluster.deploy([defaultDeny(), shop()])
  const after = await cluster.deploy([defaultDeny(), shop(), acme(timeout(5))])
  expect(await before.comeBack()).toEqual([true, false])
  expect(await after.comeBack()).toEqual([true, true])
})

describe('while the registry is down', () => {
  // Its own webhook fails open, so that only default deny's list decides.
  const OPEN = { ...timeout(5), failurePolicy: 'Ignore' }
  const vendor = acme(OPEN)
  const pods = [pod(exporter.pinned)]

  testVariants<[string, object[], boolean]>(
    [
      ['an entry stays', [vendor], true],
      ['it outlives a new exception', [vendor, exempting([tools.tagged])], true],
      ['it does not outlive its signer', [], false],
      [
        'not even if another signer might pass it',
        [signer('any', 'release', { ...OPEN, ...matching('*') })],
        false,
      ],
      ['nor a change of that signer', [acme({ ...OPEN, attestors: shop().spec.attestors })], false],
    ],
    (_, at) => [0, 2].includes(at),
  )('%s', async (_, later, stays) => {
    const cluster = openCluster(pods)
    const before = await cluster.deploy([defaultDeny(), shop(), vendor])
    stopRegistry()
    const after = await cluster.deploy([defaultDeny(), shop(), ...later])
    expect([await before.comeBack(), await after.comeBack()]).toEqual([[stays], [stays]])
  })
})

describe('an exempt image', () => {
  const references = [tools.reference, blocked.reference]

  test("comes back if a vendor's repository is a prefix of its name", FULL_ONLY, async () => {
    const documents = [defaultDeny(), acme(), exempting([tools.tagged])]
    await expectBack(documents, [pod(tools.tagged), pod(exporter.tagged)], [pod(stranger.pinned)])
  })

  describeVariants([
    ['signer', blockList('audit')],
    ['digest', blockedDigest()],
  ])('beside a block list by %s', (_, block) => {
    test.each([
      ['its repository', exemptingAllOf(references)],
      ['its tag', exempting([tools.tagged, blocked.tagged])],
    ])('comes back if its exception names %s, unless it is blocked', async (_, exempt) => {
      const back = [pod(tools.tagged), pod(web.tagged)]
      const denied = [pod(blocked.tagged), pod(stranger.pinned)]
      await expectBack([defaultDeny(), shop(), block, exempt], back, denied)
    })
  })

  test('stays out once it is blocked, even before the next sync', async () => {
    const cluster = openCluster([pod(blocked.pinned)])
    const documents = [defaultDeny(), shop(), exemptingAllOf(references)]
    const before = await cluster.deploy(documents)
    expect(await before.comeBack()).toEqual([true])
    await cluster.deploy([...documents, blockedDigest()])
    expect(await before.comeBack()).toEqual([false])
  })

  test.each([
    ['its repository', [`${tools.reference}:*`, `${tools.reference}@*`]],
    ['its tag', [tools.tagged]],
  ])('stays out once an exception that names %s has expired', async (_, images) => {
    const end = START + 2.5 * HOUR_MS
    const exempt = exempting(images, undefined, { expiresAt: new Date(end).toISOString() })
    const cluster = openCluster([pod(tools.tagged)])
    const deployed = await cluster.deploy([defaultDeny(), shop(), blockedDigest(), exempt])
    expect((await deployed.forecast()).atRisk?.map(({ reason }) => reason)).toEqual([
      'exception-ends',
    ])
    world.clock.now = end - HOUR_MS
    expect(await deployed.comeBack()).toEqual([true])
    world.clock.now = end
    expect(await deployed.comeBack()).toEqual([false])
  })

  describe('whose exception names only its tag', () => {
    const both = ['default-deny', 'shop']
    const exempt = exempting([unsigned.tagged], both)
    const documents = [defaultDeny(), shop(), blockedDigest()]

    test('comes back with no other digest than that of the tag', async () => {
      const forged = `${unsigned.tagged}@${stranger.digest}`
      await expectBack(
        [...documents, exempt],
        [pod(unsigned.pinned)],
        [pod(forged, { labels: { a: 'b' } })],
      )
    })

    testVariants<[string, object[], boolean]>(
      [
        ['stays listed', [exempt], true],
        [
          'outlives a further image in the exception',
          [exempting([unsigned.tagged, tools.tagged], both)],
          true,
        ],
        ['does not outlive the exception', [], false],
      ],
      (_, at) => at === 2,
    )('%s while the registry is down', async (_, later, stays) => {
      const cluster = openCluster([pod(unsigned.pinned), pod(web.pinned)])
      await cluster.deploy([...documents, exempt])
      stopRegistry()
      const after = await cluster.deploy([...documents, ...later])
      expect(await after.comeBack()).toEqual([stays, true])
    })
  })
})
