import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { withMetadata } from '#shared/json/fields.ts'
import { SIGNERS_ANNOTATION } from '#shared/tools/fleet/verified-list/role.ts'
import { exception } from '#test/functions/default-deny/setup.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { listSeeds } from '#test/runner/random.ts'
import { firstOfEach, testVariants } from '#test/runner/variants.ts'
import { renderKeyedVendors } from '#test/shared/tools/webhook/verified-list/setup.ts'
import { useProject } from './default-deny-setup.ts'

const {
  acme,
  blockedDigest,
  defaultDeny,
  exempting,
  exporter,
  host,
  matching,
  openCluster,
  pod,
  shop,
  signer,
  stopRegistry,
  stranger,
  timeout,
  tools,
  unsigned,
  web,
  world,
} = await useProject()

/** The patterns of this many vendors do not fit into one match condition. */
const VENDORS: object[] = renderKeyedVendors(50).map((text) => parse(text))
const PROJECT = [defaultDeny(), shop(), ...VENDORS]

describe('a vendor is added while the registry is down', () => {
  const pods = [pod(web.tagged), pod(exporter.pinned), pod(tools.tagged)]
  const documents = [defaultDeny(), shop(), acme(), exempting([tools.tagged])]
  const vendor = (glob: string, spec: object = {}) =>
    signer('new', 'audit', { ...matching(glob), ...spec })
  const OTHER = `${host}/other/*`
  const wantsImage = { validations: [{ expression: 'images.containers.size() > 0' }] }
  const verifying = shop().spec

  testVariants<[string, object[], boolean[]]>(
    [
      ['every workload comes back', [vendor(OTHER)], [true, true, true]],
      ['also if it has a webhook of its own', [vendor(OTHER, timeout(5))], [true, true, true]],
      ['also if many are added', VENDORS, [true, true, true]],
      [
        'but not a listed one that it covers',
        [vendor(`${exporter.reference}:*`)],
        [true, false, true],
      ],
      ['nor an exempt one that it covers', [vendor(`${tools.reference}:*`)], [true, true, false]],
      [
        'and none if it fails Pods without its images',
        [vendor(OTHER, { validations: [...verifying.validations, ...wantsImage.validations] })],
        [false, false, false],
      ],
    ],
    firstOfEach((row) => String(row.at(-1))),
  )('%s', async (_, added, expected) => {
    const cluster = openCluster(pods)
    await cluster.deploy(documents)
    stopRegistry()
    const after = await cluster.deploy([...documents, ...added])
    expect(await after.comeBack()).toEqual(expected)
  })

  test.each<[string, (record: string) => string]>([
    ['as it was written', (record) => record],
    ['if it names no policy', () => '00000000'],
  ])('no entry outlives a change of its signer, with the record %s', async (_, change) => {
    const cluster = openCluster([pod(exporter.pinned)])
    await cluster.deploy(documents)
    const { annotations } = Object(cluster.list[0].metadata)
    const record = { [SIGNERS_ANNOTATION]: change(annotations[SIGNERS_ANNOTATION]) }
    cluster.list[0] = withMetadata(cluster.list[0], { annotations: { ...annotations, ...record } })
    stopRegistry()
    const changed = acme({ attestors: shop().spec.attestors })
    const after = await cluster.deploy([defaultDeny(), shop(), changed, vendor(OTHER)])
    expect(await after.comeBack()).toEqual([false])
  })
})

describe('an exception that overlaps every vendor', () => {
  const wide = exempting(['*'])
  const back = [pod(tools.tagged), pod(stranger.pinned), pod(web.tagged)]
  const denied = [pod(unsigned.pinned), pod(tools.tagged, { namespace: 'tools' })]

  test('lets the exempt images that run come back, as the audit foretells', async () => {
    const deployed = await openCluster([...back, ...denied]).deploy([...PROJECT, wide])
    const expected = [true, true, true, false, false]
    expect([await deployed.run(), await deployed.comeBack()]).toEqual([expected, expected])
    expect((await deployed.forecast()).comeBack).toBe(back.length)
  })

  test('keeps them listed while the registry is down, until it is deleted', async () => {
    const cluster = openCluster(back)
    await cluster.deploy([...PROJECT, wide])
    stopRegistry()
    expect(await (await cluster.deploy([...PROJECT, wide])).comeBack()).toEqual([true, true, true])
    expect(await (await cluster.deploy(PROJECT)).comeBack()).toEqual([false, false, true])
  })
})

test(
  'beside many vendors, no Pod skips the webhooks that the functions would deny',
  FULL_ONLY,
  async () => {
    const images = [web, exporter, stranger, unsigned, tools]
    const texts = images.flatMap(({ tagged, pinned }) => [tagged, pinned])
    const pods = texts.flatMap((image, at) =>
      ['shop', 'tools'].map((namespace) => pod(image, { namespace, labels: { [`n${at}`]: 'a' } })),
    )
    const seen = { back: 0, denied: 0 }
    for (const seed of listSeeds(2)) {
      const random = new Random(seed)
      const drawGlob = () => {
        const { reference, tagged } = random.pick(images)
        const folder = reference.replace(/[^/]*$/, '')
        return random.pick([
          tagged,
          `${reference}:*`,
          `${reference}*`,
          `${folder}*`,
          `${host}/*`,
          '*',
        ])
      }
      const drawSigner = (name: string) =>
        signer(name, random.pick(['other', 'audit'] as const), {
          ...matching(`${random.pick(images).reference}${random.pick([':*', '*', '@*'])}`),
          ...(random.chance(0.25) && timeout(5)),
        })
      const drawException = (at: number) => {
        const policies = ['default-deny', ...['shop', 'first'].filter(() => random.chance(0.3))]
        const inShop = [{ name: 'c', expression: "request.namespace == 'shop'" }]
        const spec = {
          images: [drawGlob()],
          ...(random.chance(0.7) && { matchConditions: inShop }),
        }
        return exception(policies, spec, `e${at}`)
      }
      const before = [
        ...PROJECT,
        drawSigner('first'),
        ...(random.chance(0.3) ? [blockedDigest()] : []),
        ...[0, 1, 2].map(drawException),
      ]
      const after = [...before, drawSigner('second')]
      const cluster = openCluster(pods)
      const [first, second] = [await openCluster([]).deploy(after), await cluster.deploy(before)]
      const [admitted, earlier] = [await first.run(pods), await second.run()]
      const check = (back: boolean[], allowed: boolean[]) => {
        const passed = pods.filter((_, at) => back[at] && !allowed[at])
        expect(passed, `seed ${seed}`).toEqual([])
        seen.back += back.filter(Boolean).length
        seen.denied += allowed.filter((each) => !each).length
      }
      check(await second.comeBack(), earlier)
      stopRegistry()
      check(await (await cluster.deploy(after)).comeBack(), admitted)
      world.reset()
    }
    expect(Math.min(seen.back, seen.denied)).toBeGreaterThan(3)
  },
)
