// @module-tag full
import { afterAll, expect, test } from 'vitest'
import { type OtherWebhook, toReply } from '#cli/emulators/apiserver/server.ts'
import { parseWebhookPath } from '#functions/middleware/webhook-url.ts'
import { MARK, MARK_ANNOTATION, readMark } from '#shared/admission/digest-mark.ts'
import { isPinned, withoutDigest } from '#shared/image/pin.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AdmissionChain, ChainResult } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { listImages, listPlacedImages } from '#shared/tools/pod-images.ts'
import {
  formatMapRules,
  listOwnerKeys,
  type MappedTag,
  parseMap,
} from '#shared/tools/webhook/digest-map/format.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { createWorld } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds, scale } from '#test/runner/random.ts'
import { createChain, DOWN, drawCluster, dropOpenWebhooks } from './invariant-cluster.ts'
import { drawDocuments } from './invariant-draw.ts'
import {
  createInjector,
  createMapSupply,
  drawInjection,
  forgeMark,
  forgeOwner,
  INJECTOR,
  LATE,
  listRareProjects,
  signedBy,
  toHostileMap,
  toTags,
} from './invariant-map-draw.ts'

const world = await createWorld()
const supply = await createMapSupply(world)

const MAPS = ['honest', 'stale', 'hostile'] as const
const OUTAGES = ['none', 'mutate', 'registry', 'all'] as const

/** How many Pods of each cluster are sent. */
const PODS = 5

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

const seen = new Map<string, number>()
const count = (what: string) => seen.set(what, (seen.get(what) ?? 0) + 1)

/** The verdict, or the admitted images. `mayStay` is a tag that counts the same with a digest. */
function describeEnd({ verdict, object }: ChainResult, mayStay?: string) {
  if (verdict !== 'admitted') return verdict
  return listImages(object!).map((image) => (withoutDigest(image) === mayStay ? mayStay : image))
}

/** Checks that each twin for marked Pods has only policies with `verifyDigest`. */
function checkTwins(webhooks: readonly JsonObject[], documents: readonly object[], about: string) {
  const lenient = (documents as JsonObject[])
    .filter((each) => {
      const { mutateDigest, verifyDigest } = objectAt(each, 'spec', 'validationConfigurations')
      return verifyDigest === false && mutateDigest !== false
    })
    .map((each) => stringAt(each, 'metadata', 'name'))
  for (const webhook of webhooks.flatMap((each) => objectsAt(each, 'webhooks'))) {
    if (!JSON.stringify(webhook).includes(MARK_ANNOTATION)) continue
    const { pathname } = new URL(stringAt(webhook, 'clientConfig', 'url'))
    const { policies } = parseWebhookPath(pathname)
    expect(
      policies.filter((name) => lenient.includes(name)),
      about,
    ).toEqual([])
    if (lenient.length > 0) count('a twin beside a policy without verifyDigest')
  }
}

/**
 * Refreshes a cluster twice. The first time, its policy trusts another key, so that the map has
 * digests that the second refresh revokes. That first map is the stale one.
 */
async function openCluster(seed: number, rare: object[] | undefined) {
  const random = new Random(seed)
  const cluster = drawCluster(random, supply, { hasMap: true, mayAudit: rare === undefined })
  const { pods, namespaces, list, map, refresh, deploy } = cluster
  // Few draws have a Pod whose tag is gone.
  if (rare) pods[0] = { ...pods[0], spec: toSpec([supply.gone.pinned]) }
  const documents = rare ?? drawDocuments(random, supply)
  await refresh([signedBy(supply, 'other', 'a')])
  const stale = parseMap(map[0])
  const deployed = await deploy(documents)
  const about = `seed ${seed} under ${deployed.description}`
  const honest = parseMap(map[0])
  const listed = JSON.stringify(list[0])
  for (const { tag, digest } of honest) expect(listed, about).toContain(`${tag}@${digest}`)
  const revoked = stale.filter(({ digest }) => !listed.includes(digest))
  if (revoked.length > 0) count('a revoked digest')
  checkTwins(deployed.webhooks, documents, about)
  const common = [...namespaces, ...list, createInjector()]
  const tags = { honest, stale: [...stale, ...honest], hostile: toHostileMap(pods, supply) }
  const open = (kind: keyof typeof tags) => {
    const role = { ...map[0], rules: formatMapRules(tags[kind]) }
    return createChain([...common, ...deployed.webhooks, role, ...map.slice(1)])
  }
  const validating = deployed.plain.filter(({ kind }) => kind === 'ValidatingWebhookConfiguration')
  const isIn = (some: readonly MappedTag[]) => (pod: JsonObject) =>
    some.some(({ owner }) => listOwnerKeys(pod).includes(owner))
  const gone = honest.filter(({ tag }) => tag === supply.gone.tagged)
  const wanted = [revoked, gone].flatMap((some) => pods.filter(isIn(some)).slice(0, 1))
  return {
    ...{ ...cluster, ...deployed, random, about, listed },
    /** Functions remember a registry's failures, so these serve only while it is down. */
    cutOff: deployed.startCold(),
    sent: [...new Set([...wanted, ...pods.filter(isIn(honest)), ...pods])]
      .slice(0, PODS)
      .map(toTags),
    chains: {
      honest: await open('honest'),
      stale: await open('stale'),
      hostile: await open('hostile'),
    },
    unmapped: await createChain([...common, ...(await deployed.listUnmapped())]),
    verifying: await createChain([...namespaces, ...dropOpenWebhooks(validating)]),
  }
}

type Cluster = Awaited<ReturnType<typeof openCluster>>

interface Case {
  pod: JsonObject
  map: (typeof MAPS)[number]
  outage: (typeof OUTAGES)[number]
  injection?: [string, OtherWebhook] | undefined
}

/** Sends a Pod. `isAnswered` says whether a webhook that pins has answered. */
async function send(cluster: Cluster, chain: AdmissionChain, { pod, outage, injection }: Case) {
  const functions = outage === 'registry' ? cluster.cutOff : cluster.answer
  let isAnswered = false
  const answer: WebhookClient = async (call) => {
    if (call.webhook === INJECTOR) return toReply(injection?.[1] ?? ((same) => same), call)
    if (outage === 'all' || (outage === 'mutate' && call.phase === 'mutate')) return DOWN(call)
    isAnswered ||= call.url.includes('ivpol/mutate')
    return functions(call)
  }
  if (outage === 'registry')
    world.registry.failures.add({ kind: 'status', status: 503, headers: { 'retry-after': '0' } })
  const result = await cluster.play(chain, { operation: 'CREATE', object: pod }, answer)
  world.reset()
  expect(result.verdict).not.toBe('undecided')
  return { ...result, isAnswered }
}

async function check(cluster: Cluster, drawn: Case): Promise<void> {
  const { pod, map, outage, injection } = drawn
  const about = `${map} map, outage of ${outage}, injector that ${injection?.[0]}, ${JSON.stringify(pod)}, ${cluster.about}`
  const result = await send(cluster, cluster.chains[map], drawn)
  const isForged = readMark(pod) !== undefined
  const mark = readMark(result.object)
  const isUsed = mark?.state === MARK.used && readMark(pod)?.state !== MARK.used
  if (outage === 'none' && !isForged && result.isAnswered) {
    const without = await send(cluster, cluster.unmapped, drawn)
    // The API server calls a twin again only if it has called it before. So only a marked Pod gets
    // the digest of an exempt tag that is injected late.
    const isLate = injection?.[0].endsWith(LATE) && without.verdict === 'admitted'
    const sidecar = listPlacedImages(isLate ? without.object! : {}).find(
      ({ place }) => place === 'container sidecar',
    )?.image
    expect(describeEnd(result, sidecar), about).toEqual(describeEnd(without, sidecar))
    if (mark) count(`decided by mutate, ${map} map`)
    if (mark && injection) count('decided by mutate, injected')
    if (mark?.state === MARK.refused) count('a deleted tag')
  }
  if (result.verdict !== 'admitted') return void (isUsed && count(`refused, ${map} map`))
  const stored = withMetadata(result.object!, {
    annotations: {},
    uid: undefined,
    managedFields: undefined,
  })
  const verified = await send(cluster, cluster.verifying, { pod: stored, map, outage: 'none' })
  expect(verified.status.message, about).toBe('')
  if (!isUsed) return
  count(isForged ? 'used, forged mark' : `used, outage of ${outage}`)
  if (map !== 'honest') return
  const supplied = listImages(stored).filter((image) =>
    mark.tags.some((tag) => image.startsWith(`${tag}@`)),
  )
  for (const image of supplied.filter(isPinned)) expect(cluster.listed, about).toContain(image)
}

test('the digest map decides nothing', { timeout: scale(180_000) }, async () => {
  const rare = listRareProjects(supply)
  for (const [at, seed] of listSeeds(rare.length + 5, rare.length + 1).entries()) {
    const cluster = await openCluster(seed, rare[at])
    const { random, pods } = cluster
    for (const pod of cluster.sent) {
      for (const outage of OUTAGES.slice(1)) await check(cluster, { pod, outage, map: 'honest' })
      for (const map of MAPS) {
        const injection = random.chance(0.4) ? drawInjection(random, supply) : undefined
        await check(cluster, { pod, map, outage: 'none', injection })
        if (map !== 'honest' || injection)
          await check(cluster, { pod, map, outage: random.pick(['mutate', 'all']), injection })
        const owned = random.chance(0.3) ? forgeOwner(random, pod, pods) : pod
        await check(cluster, { pod: forgeMark(random, owned), map, outage: random.pick(OUTAGES) })
      }
    }
  }
  const kinds = [
    ...MAPS.map((map) => `decided by mutate, ${map} map`),
    ...OUTAGES.slice(1).map((outage) => `used, outage of ${outage}`),
    ...['stale', 'hostile'].map((map) => `refused, ${map} map`),
    'decided by mutate, injected',
    'used, forged mark',
    'a deleted tag',
    'a revoked digest',
    'a twin beside a policy without verifyDigest',
  ]
  expect(kinds.filter((kind) => (seen.get(kind) ?? 0) < 2)).toEqual([])
})
