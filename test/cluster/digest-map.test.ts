import { beforeAll, describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { DIGEST_MAP, DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  deleteSignature,
  MAP_ROLE,
  type MappedShop,
  openMappedShop,
  UNCOVERED,
} from './parts/digest-map.ts'
import { testFallbacks } from './parts/fallbacks.ts'
import type { Outage } from './parts/functions.ts'
import {
  FLUX_CONTROLLERS,
  FLUX_NAMESPACE,
  installFlux,
  listControllersInStatus,
  listNamedControllers,
  listRefusedControllers,
} from './parts/gitops-pods.ts'
import type { KubeObject } from './parts/objects.ts'
import { isMissing } from './parts/programs.ts'
import type { Image } from './parts/registry.ts'
import { describeCluster, images, stage } from './parts/suite.ts'
import { follow } from './parts/verified-list/guide.ts'
import { SERVER_MINOR, SERVER_VERSION } from './parts/version.ts'

const ADMISSION = '/apis/admissionregistration.k8s.io/v1'
const POLICY = `${ADMISSION}/mutatingadmissionpolicies/${DIGEST_MAP}`
const BINDING = `${ADMISSION}/mutatingadmissionpolicybindings/${DIGEST_MAP}`

const DOWN = { mutate: 'down', validate: 'down' } as const
const UNANSWERED = { refusal: expect.stringMatching(/failed calling webhook "\S*validate\./) }
const DENIED = { refusal: expect.stringMatching(/webhook "\S*validate\.\S+" denied the request/) }

let shop: MappedShop
let running: Record<'web' | 'moving' | 'gone' | 'revoked', Image>

const marked = (mark: string) => ({ annotations: { [MARK_ANNOTATION]: mark } })
const DATABASE = { apiVersion: 'example.com/v1', kind: 'Database', name: 'db', uid: 'db' }
const byNewOwner = { ownerReferences: [{ ...DATABASE, controller: true }] }
const naming = (...names: string[]) => ({
  containers: names.map((image, at) => ({ name: `c${at}`, image })),
})
const fromMap = (...some: Image[]) => ({
  images: some.map(({ pinned }) => pinned),
  mark: ['used', ...some.map(({ tag }) => tag)].join(' '),
})
const tryWhile = (outage: Outage, pod: KubeObject) =>
  stage.functions.while(outage, () => shop.tryPod(pod))

/** Starts new functions, since those that run remember for a while what a registry has answered. */
const forgetAnswers = () => stage.project.deploy()

/** Expects the Pod of `web` to come back with its sidecar, after one call that failed. */
async function expectOneFailedCall(outage: Outage): Promise<void> {
  const countFailed = () => shop.ns.audited().match(/^failed-open\.mutation\./gm)?.length ?? 0
  const before = countFailed()
  expect(await tryWhile(outage, shop.nextPod('web'))).toEqual(
    fromMap(running.web, images.alsoSigned),
  )
  await expect.poll(countFailed).toBe(before + 1)
}

function testWhileUp(): void {
  test('a Pod with a listed digest costs one call, and its sidecar is pinned too', async () => {
    const before = shop.ns.calls().length
    expect(await shop.tryPod(shop.nextPod('moving'))).toEqual({
      images: [running.moving.pinned],
      mark: 'not-needed',
    })
    expect(shop.ns.calls().slice(before)).toMatchObject([{ phase: 'mutate' }])
    expect(await shop.tryPod(shop.nextPod('web'))).toEqual({
      images: [running.web.pinned, images.alsoSigned.pinned],
      mark: 'not-needed',
    })
  })

  test('a tag that has moved gives the new build, and is denied if that is unsigned', async () => {
    const newer = await stage.registry.push('moving')
    await forgetAnswers()
    expect(await shop.tryPod(shop.nextPod('moving'))).toEqual(DENIED)
    await stage.registry.sign(newer, 'team')
    await forgetAnswers()
    expect(await shop.tryPod(shop.nextPod('moving'))).toMatchObject({ images: [newer.pinned] })
    expect(await tryWhile(DOWN, shop.nextPod('moving'))).toEqual(fromMap(running.moving))
  })

  test('a deleted tag is denied, although the map has a listed digest for it', async () => {
    await stage.registry.remove(running.gone)
    await forgetAnswers()
    expect(await shop.tryPod(shop.nextPod('gone'))).toEqual(DENIED)
    expect(await tryWhile(DOWN, shop.nextPod('gone'))).toEqual(fromMap(running.gone))
  })

  test('an entry for a tag that no policy covers changes nothing', async () => {
    const pod = shop.nextPod('revoked', {}, naming(UNCOVERED))
    const pinned = `${UNCOVERED}@sha256:${'a'.repeat(64)}`
    await shop.withEntry('revoked', pinned, async () => {
      expect(await shop.tryPod(pod)).toEqual({ images: [UNCOVERED], mark: 'not-needed' })
      expect(await tryWhile({ mutate: 'down' }, pod)).toMatchObject({ images: [pinned] })
    })
  })
}

function testOutages(): void {
  test.each<[string, Outage]>([
    ['the functions are down', DOWN],
    ['mutate alone is turned away', { mutate: 429 }],
  ])('a Pod and its injected sidecar come back while %s', (_, outage) =>
    expectOneFailedCall(outage),
  )

  test('a silent network costs a Pod one timeout', FULL_ONLY, () =>
    expectOneFailedCall({ mutate: 'slow', validate: 'slow' }),
  )

  for (const state of ['down', 'silent'] as const)
    test(
      `they come back while the registry is ${state}`,
      state === 'down' ? {} : FULL_ONLY,
      async () => {
        const fate = await stage.registry.while(state, () => shop.tryPod(shop.nextPod('web')))
        await forgetAnswers()
        expect(fate).toEqual(fromMap(running.web, images.alsoSigned))
      },
    )

  test('no Pod gets in that the refresh has not verified, whatever its mark says', async () => {
    const { web } = running
    const { unsigned } = images
    const volumes = [{ name: 'data', image: { reference: unsigned.pinned } }]
    const changes = [
      naming(unsigned.tag),
      naming(unsigned.pinned),
      naming(web.tag, unsigned.pinned),
      naming(web.tag.replace(/1$/, '2')),
      // Each has a fallback, but no entry has both.
      naming(web.tag, running.revoked.tag),
      { volumes },
    ]
    const marks = ['waiting', `needed ${unsigned.tag}`, 'not-needed', 'refused', `used ${web.tag}`]
    const pods = [
      ...[{}, byNewOwner, ...marks.map(marked), { ...byNewOwner, ...marked('waiting') }].flatMap(
        (metadata) => changes.map((spec) => shop.nextPod('web', metadata, spec)),
      ),
      shop.nextPod('web', { ...marked('waiting'), ownerReferences: [] }),
    ]
    const refused = { refusal: expect.stringMatching(/webhook "\S*countersign\.dev"/) }
    await stage.functions.while(DOWN, async () => {
      for (const pod of pods) expect(await shop.tryPod(pod), JSON.stringify(pod)).toEqual(refused)
      const elsewhere = await stage.namespace()
      expect(await shop.tryPod(shop.nextPod('web'), elsewhere.name)).toEqual(refused)
    })
    const bare = shop.nextPod('web', marked('not-needed'))
    expect(await tryWhile({ mutate: 'down' }, bare)).toEqual(DENIED)
  })

  test('a Pod and its sidecar come back under an owner that no refresh has seen', async () => {
    const pod = shop.nextPod('web', byNewOwner)
    expect(await tryWhile(DOWN, pod)).toEqual(fromMap(running.web, images.alsoSigned))
  })

  test("the guide's rehearsal admits a Pod that names a tag", () =>
    follow('Rehearse an outage', { hasMap: true, workload: 'revoked' }))

  test(
    'without the registry, a restart is refused while a deleted Pod comes back',
    FULL_ONLY,
    async () => {
      await forgetAnswers()
      const [refusal, fate] = await stage.registry.while('down', async () => [
        await shop.ns.refusal('rollout restart deployment/revoked'),
        await shop.tryPod(shop.nextPod('revoked')),
      ])
      await forgetAnswers()
      expect([refusal, fate]).toEqual([DENIED.refusal, fromMap(running.revoked)])
    },
  )

  test('a forged mark gains the listed digest', async () => {
    expect(await shop.tryPod(shop.nextPod('gone', marked('waiting')))).toEqual(
      fromMap(running.gone),
    )
  })

  test('an unsigned digest in the map is refused', async () => {
    const { tag, pinned } = images.unsigned
    const pod = shop.nextPod('revoked', {}, naming(tag))
    await shop.withEntry('revoked', pinned, async () => {
      expect(await tryWhile(DOWN, pod)).toEqual(UNANSWERED)
      expect(await tryWhile({ mutate: 'down' }, pod)).toEqual(DENIED)
    })
  })

  test('Pods come back after a restart of the API server', FULL_ONLY, async () => {
    await stage.functions.while(DOWN, async () => {
      await stage.plane.restart()
      await expect
        .poll(() => shop.tryPod(shop.nextPod('revoked')))
        .toEqual(fromMap(running.revoked))
    })
  })
}

// These tell one story, in their order.
function testMap(): void {
  beforeAll(async () => {
    const push = (name: string) => stage.registry.push(name, { key: 'team' })
    const [moving, gone, revoked] = await Promise.all([
      push('moving'),
      push('gone'),
      push('revoked'),
    ])
    running = { web: images.signed, moving, gone, revoked }
    shop = await openMappedShop(running, images.alsoSigned)
  })

  describe('while all is up', testWhileUp)

  describe('in an outage', testOutages)

  test("the refresh's login can neither touch the policy nor write a real right", async () => {
    const stored = async (where: string) => JSON.parse(await stage.plane.api('GET', where))
    for (const where of [POLICY, BINDING]) {
      expect((await shop.sendAsRefresh('PUT', where, await stored(where))).code).toBe(403)
      expect((await shop.sendAsRefresh('DELETE', where)).code).toBe(403)
    }
    const role = await stored(MAP_ROLE)
    const rules = [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }]
    expect((await shop.sendAsRefresh('PUT', MAP_ROLE, { ...role, rules })).code).toBe(403)
    expect((await shop.sendAsRefresh('PUT', MAP_ROLE, role)).code).toBe(200)
  })

  test.skipIf(isMissing('flux'))(
    "status names Flux's Pods until a refresh has listed them",
    async () => {
      await installFlux()
      expect(await listRefusedControllers()).toEqual(FLUX_CONTROLLERS)
      expect(await listControllersInStatus()).toEqual(FLUX_CONTROLLERS)
      await shop.refresh()
      expect(await listRefusedControllers()).toEqual([])
      expect(await listControllersInStatus()).toEqual([])
    },
  )

  describe('for new owners', () => testFallbacks(() => shop))

  test('a revoked image leaves the map with its entry', async () => {
    const { revoked } = running
    const listTags = async () => (await shop.readMap()).map(({ tag }) => tag)
    expect(await listTags()).toContain(revoked.tag)
    await deleteSignature(revoked)
    await shop.refresh()
    expect(await listTags()).not.toContain(revoked.tag)
    expect(await tryWhile(DOWN, shop.nextPod('revoked'))).toHaveProperty('refusal')
  })

  test.each([
    ['the map', MAP_ROLE],
    ["the policy's binding", BINDING],
  ])('without %s, Pods that name tags need the functions again', async (_, where) => {
    const { metadata, ...object } = JSON.parse(await stage.plane.api('GET', where))
    const pod = shop.nextPod('web')
    await expect.poll(() => tryWhile(DOWN, pod)).toHaveProperty('images')
    await stage.plane.send('DELETE', where)
    await expect.poll(() => tryWhile(DOWN, pod)).toHaveProperty('refusal')
    if (!isMissing('flux')) expect(await listControllersInStatus()).toEqual(['source-controller'])
    expect(await shop.tryPod(pod)).toEqual({
      images: [running.web.pinned, images.alsoSigned.pinned],
      mark: undefined,
    })
    const all = where.slice(0, where.lastIndexOf('/'))
    await stage.plane.api('POST', all, { ...object, metadata: { name: metadata.name } })
  })

  test("the guide's command deletes the map and its policy", async () => {
    await follow('Turn it off', { index: 1 })
    for (const where of [MAP_ROLE, POLICY, BINDING])
      expect((await stage.plane.send('GET', where)).code).toBe(404)
  })

  test.skipIf(isMissing('flux'))(
    "without the list, Flux's Pods are named until their namespace is excluded",
    FULL_ONLY,
    async () => {
      const { project } = stage
      const release = async (webhooks: object) => {
        const cluster = { pin: 'pods', webhooks: { caFile: 'ca.pem', ...webhooks } }
        project.write({ policies: [stage.policy('signed')], cluster })
        await project.deploy()
        await project.countersign('sync')
        await stage.neighbours.inForce()
        const named = await listControllersInStatus()
        const { stdout } = await project.countersign('clusters add prod-eu --yes -o json')
        return [named, listNamedControllers(stdout), await listRefusedControllers()]
      }
      expect(await release({})).toEqual([FLUX_CONTROLLERS, FLUX_CONTROLLERS, FLUX_CONTROLLERS])
      const term = {
        key: 'kubernetes.io/metadata.name',
        operator: 'NotIn',
        values: [FLUX_NAMESPACE],
      }
      expect(await release({ namespaceSelector: { matchExpressions: [term] } })).toEqual([
        [],
        [],
        [],
      ])
    },
  )
}

if (SERVER_MINOR >= DIGEST_MAP_MINOR) describeCluster('the digest map', testMap)
else
  test('the digest map is refused for a cluster of this version', () => {
    const own = { kubernetes: SERVER_VERSION, replacements: { tags: true } }
    const config = { ...minimal, clusters: [{ ...minimal.clusters[0], ...own }] }
    const errors = [{ path: 'clusters[0].replacements.tags', message: expect.any(String) }]
    expect(() => parseConfig(config)).toThrow(expect.objectContaining({ errors }))
  })
