import { afterAll, expect, test } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getImage, listImages } from '#shared/tools/pod-images.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { createWorld, type KeyName } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds, scale } from '#test/runner/random.ts'
import {
  createChain,
  DOWN,
  drawCluster,
} from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'
import { AUDIT, by, createDocuments, exception, forEvery, PINNING } from './setup.ts'

// What is drawn is kept beside the documents made from it, so that the right answer comes from the
// drawing and from who really signed, never from the engine.

const world = await createWorld()
const { signer, shopWith, blockList, defaultDeny } = createDocuments(world)
const SIGNED: Record<string, KeyName[]> = {
  'shop/api': ['release'],
  'shop/both': ['release', 'other'],
  'shop/foreign': ['other'],
  'shop/unsigned': [],
  'vendor/db': ['audit'],
  'vendor/unsigned': [],
  'stranger/miner': ['other'],
  'stranger/tool': [],
}
const IMAGES = await Promise.all(
  Object.entries(SIGNED).map(async ([name, keys]) => ({
    name,
    keys,
    ...(await world.push(name, keys)),
  })),
)
const STRICT = "object.metadata.?labels.?tier.orValue('') == 'strict'"
const KNOWN = IMAGES.filter(({ name }) => name === 'shop/api' || name === 'vendor/db')
const OPERATOR = { apiVersion: 'example.com/v1', kind: 'Db', name: 'a', uid: 'a', controller: true }
/** Without these, the API server adds a token to an updated Pod, and then refuses the change. */
const STORED = { serviceAccountName: 'default', automountServiceAccountToken: false }
const { matchConstraints, matchConditions } = defaultDeny().spec

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

/** Each of these keeps a policy out of the default-deny policy's webhook, or away from some Pods. */
const QUIRKS = [
  { webhookConfiguration: { timeoutSeconds: 5 } },
  { failurePolicy: 'Ignore' },
  { matchConditions: [...matchConditions, { name: 'strict', expression: STRICT }] },
  {
    matchConstraints: { ...matchConstraints, objectSelector: { matchLabels: { tier: 'strict' } } },
  },
  {
    matchConstraints: { ...matchConstraints, namespaceSelector: { matchLabels: { zone: 'prod' } } },
  },
]

interface Project {
  documents: object[]
  /** The policies that deny, for all namespaces, and require a signature. */
  signers: { folder: string; key: KeyName }[]
  /** The exceptions to default deny that have not expired. */
  exempt: { folder: string | undefined; namespace: string | undefined }[]
}

function drawProject(random: Random, common: object): Project {
  const project: Project = { documents: [], signers: [], exempt: [] }
  const drawSpec = () => ({
    ...common,
    ...(random.chance(0.25) && AUDIT),
    ...(random.chance(0.2) && random.pick(QUIRKS)),
  })
  for (const [folder, key] of [
    ['shop', 'release'],
    ['vendor', 'audit'],
  ] as const) {
    if (random.chance(0.15)) continue
    const spec = drawSpec()
    // A key that the policy only looks at, or blocks, makes no signer.
    const other = random.pick([`${by('other')} >= 0`, `${by('other')} == 0`])
    project.documents.push(
      folder === 'shop' && random.chance(0.4)
        ? shopWith([other, `${by(key)} > 0`], spec)
        : signer(folder, key, spec),
    )
    if (!('validationActions' in spec)) project.signers.push({ folder, key })
  }
  if (random.chance(0.6)) project.documents.push(blockList('other', drawSpec()))
  if (random.chance(0.3))
    project.documents.push(signer('stranger', 'other', { ...common, ...AUDIT }))
  if (random.chance(0.3)) {
    const own = signer('tenant', 'other', {
      ...common,
      matchImageReferences: [{ glob: '*' }],
      ...random.pick([{}, forEvery('true')]),
    })
    const metadata = { name: 'tenant', namespace: 'shop' }
    project.documents.push({ ...own, kind: 'NamespacedImageValidatingPolicy', metadata })
  }
  project.documents.push(defaultDeny({ ...common, ...(random.chance(0.4) && PINNING) }))
  const names = project.documents.flatMap((each) => {
    const { kind, metadata } = Object(each)
    return kind === 'ImageValidatingPolicy' ? [metadata.name] : []
  })
  for (const name of ['a', 'b', 'c']) {
    const named = names.filter((each) => random.chance(each === 'default-deny' ? 0.25 : 0.5))
    if (named.length === 0) continue
    const folder = random.pick([undefined, undefined, 'shop', 'vendor', 'stranger'])
    const namespace = random.pick([undefined, 'shop', 'tools'])
    const isExpired = random.chance(0.2)
    const inNamespace = { name: 'namespace', expression: `request.namespace == '${namespace}'` }
    const spec = {
      ...(folder && { images: [`${world.registry.host}/${folder}/*`] }),
      ...(namespace && { matchConditions: [inNamespace] }),
      ...(isExpired && { expiresAt: '2026-01-01T00:00:00Z' }),
    }
    project.documents.push(exception(named, spec, name))
    if (named.includes('default-deny') && !isExpired) project.exempt.push({ folder, namespace })
  }
  return project
}

function drawImage(random: Random): string {
  const { tagged, pinned } = random.pick(random.chance(0.45) ? KNOWN : IMAGES)
  return random.chance(0.7) ? pinned : tagged
}

function drawPodSpec(random: Random): JsonObject {
  const image = () => drawImage(random)
  return {
    ...toSpec([image()]),
    ...(random.chance(0.15) && { initContainers: [{ name: 'init', image: image() }] }),
    ...(random.chance(0.15) && { volumes: [{ name: 'data', image: { reference: image() } }] }),
  }
}

/** The ways in which a Pod that the refresh has seen can bring an image into the cluster. */
function drawRequests(random: Random, pod: JsonObject): Submission[] {
  const extra = { name: 'extra', image: drawImage(random) }
  const [first] = objectsAt(pod, 'spec', 'containers')
  const change = (spec: JsonObject) => ({ ...pod, spec: { ...objectAt(pod, 'spec'), ...spec } })
  const update = (spec: JsonObject): Submission => ({
    operation: 'UPDATE',
    oldObject: change(STORED),
    object: change({ ...STORED, ...spec }),
  })
  return [
    { operation: 'CREATE', object: pod },
    random.pick<Submission>([
      { operation: 'CREATE', object: change({ containers: [first!, extra] }) },
      {
        operation: 'CREATE',
        object: withMetadata(pod, { labels: {}, ownerReferences: undefined }),
      },
      // Nothing pins this tag if an exception skips its signer's policy.
      {
        operation: 'CREATE',
        object: withMetadata(change(toSpec([random.pick(KNOWN).tagged])), {
          ownerReferences: [OPERATOR],
        }),
      },
      update({ containers: [{ ...first, image: extra.image }] }),
      { ...update({ ephemeralContainers: [extra] }), subResource: 'ephemeralcontainers' },
    ]),
  ]
}

function listAllImages(pod: JsonObject): string[] {
  return [...listImages(pod), ...objectsAt(pod, 'spec', 'ephemeralContainers').map(getImage)]
}

/** Says what allows an image to run in a namespace, if anything does. */
function findRight({ signers, exempt }: Project, image: string, namespace: string) {
  const { name, keys, pinned } = IMAGES.find(({ tagged }) => image.startsWith(tagged))!
  const isIn = (folder: string | undefined) => folder === undefined || name.startsWith(`${folder}/`)
  if (exempt.some((each) => isIn(each.folder) && (each.namespace ?? namespace) === namespace))
    return 'exempt'
  const isSigned = signers.some(({ folder, key }) => isIn(folder) && keys.includes(key))
  return isSigned && image === pinned ? 'verified' : undefined
}

test("each new image is verified by a signer's policy, or exempt from default deny", {
  timeout: scale(180_000),
}, async () => {
  const seen = { verified: 0, exempt: 0, denied: 0, stale: 0, listed: 0, updated: 0, debugged: 0 }
  for (const seed of listSeeds(30, 15)) {
    const random = new Random(seed)
    const isOld = random.chance(0.25)
    const common = isOld || random.chance(0.2) ? { matchConditions: [] } : {}
    const config = { staleWebhooks: 'evaluate', ...(!isOld && { defaults: '0.7' }) }
    const supply = { world, signed: [], unsigned: [] }
    const cluster = drawCluster(random, supply, { mayAudit: false, config, draw: drawPodSpec })
    const earlier =
      random.chance(0.4) && (await cluster.deploy(drawProject(random, common).documents))
    const project = drawProject(random, common)
    const deployed = await cluster.deploy(project.documents)
    const { webhooks } = earlier || deployed
    const chain = await createChain([...cluster.namespaces, ...webhooks, ...cluster.list])
    for (const submission of cluster.pods
      .slice(0, 10)
      .flatMap((pod) => drawRequests(random, pod))) {
      for (const functions of [deployed.answer, DOWN]) {
        const { verdict, object, status } = await cluster.play(chain, submission, functions)
        if (verdict !== 'admitted') {
          if (status.message.includes('Policy default-deny failed')) seen.denied++
          continue
        }
        const old = submission.oldObject ? listAllImages(submission.oldObject) : []
        const namespace = stringAt(object, 'metadata', 'namespace')
        for (const image of listAllImages(object!).filter((each) => !old.includes(each))) {
          const right = findRight(project, image, namespace)
          const about = `seed ${seed}: ${image} in ${JSON.stringify(submission)} under ${deployed.description}`
          expect(right, about).toBeDefined()
          seen[right!]++
          if (submission.oldObject) seen[submission.subResource ? 'debugged' : 'updated']++
          if (functions === DOWN) seen.listed++
          else if (earlier) seen.stale++
        }
      }
    }
  }
  for (const [what, count] of Object.entries(seen)) expect(count, what).toBeGreaterThan(5)
})
