import { catchAll, type OtherWebhook } from '#cli/emulators/apiserver/server.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { isPinned, withoutDigest } from '#shared/image/pin.ts'
import { objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, mapStrings } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { listOwnerKeys, type MappedTag } from '#shared/tools/webhook/digest-map/format.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import type { KeyName, PushedImage, World } from '#test/fakes/world.ts'
import type { Random } from '#test/generator/random.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import type { Supply } from './invariant-draw.ts'

// Images, maps, marks, owners and injectors for the seeded test of the digest map.

export interface MapSupply extends Supply {
  /** Its tag was deleted after Pods had got its digest. */
  gone: PushedImage
  /** Every repository has an unsigned build with this digest. */
  rogue: string
}

/** Besides the usual images, Pods run one whose tag has moved since, and one whose tag is gone. */
export async function createMapSupply(world: World): Promise<MapSupply> {
  const [signed, both] = [
    await world.push('signed', ['release']),
    await world.push('both', ['release', 'other']),
  ]
  const unsigned = [await world.push('unsigned', []), await world.push('foreign', ['other'])]
  const pushOlder = async (image: PushedImage, tag: string) => {
    const { target, reference } = image
    const descriptor = await pushImage(target, { text: `older ${tag}`, tag: 'older' })
    await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
    const [tagged, { digest }] = [`${reference}:${tag}`, descriptor]
    return { ...image, descriptor, digest, tagged, pinned: `${tagged}@${digest}` }
  }
  const [moved, gone] = [await pushOlder(signed, '1.0'), await pushOlder(both, 'gone')]
  const rogues = [signed, both, ...unsigned].map(({ target }) =>
    pushImage(target, { text: 'rogue', tag: 'rogue' }),
  )
  const { digest: rogue } = (await Promise.all(rogues))[0]!
  return { world, signed: [signed, moved, gone, both], unsigned, gone, rogue }
}

/** A policy that wants each image of the registry signed by this key. */
export function signedBy({ world }: Supply, key: KeyName, name: string, spec: object = {}) {
  const expression = `(images.containers + images.initContainers + images.ephemeralContainers).all(i, verifyImageSignatures(i, [attestors.${key}]) > 0)`
  return policyDocument(
    {
      matchImageReferences: [{ glob: `${world.registry.host}/*` }],
      attestors: [keyAttestor(key, { data: world.keys[key] })],
      validations: [{ expression }],
      ...spec,
    },
    name,
  )
}

/** Projects that decide the invariant, and that a few draws rarely give. */
export function listRareProjects(supply: Supply): object[][] {
  const { host } = supply.world.registry
  const only = (glob: string) => ({ matchImageReferences: [{ glob: `${host}/${glob}` }] })
  const lenient = { ...only('both*'), validationConfigurations: { verifyDigest: false } }
  const rewrite = rewriting('other.test', host)
  return [
    [signedBy(supply, 'release', 'a')],
    [signedBy(supply, 'release', 'a', only('*signed*')), signedBy(supply, 'release', 'b', lenient)],
    [
      signedBy(supply, 'release', 'a'),
      { ...rewrite, spec: { ...rewrite.spec, failurePolicy: 'Ignore' } },
    ],
  ]
}

/** The Pod that the owner of a stored Pod sends next. */
export function toTags(pod: JsonObject): JsonObject {
  const spec = mapStrings(objectAt(pod, 'spec'), (text) =>
    isPinned(text) ? withoutDigest(text) : text,
  )
  return { ...withMetadata(pod, { annotations: {} }), spec }
}

/** A map that gives every tag of these Pods an unsigned digest, also the tags that no policy covers. */
export function toHostileMap(pods: readonly JsonObject[], { rogue }: MapSupply): MappedTag[] {
  return pods.flatMap((pod) => {
    const of = { namespace: stringAt(pod, 'metadata', 'namespace'), owner: listOwnerKeys(pod)[0]! }
    return listImages(toTags(pod)).map((tag) => ({ ...of, tag, digest: rogue }))
  })
}

export function forgeMark(random: Random, pod: JsonObject): JsonObject {
  const tags = listImages(pod).join(' ')
  const marks = [
    'waiting',
    'waiting',
    `needed ${tags}`,
    'not-needed',
    'refused',
    `used ${tags}`,
    'x',
  ]
  return withMetadata(pod, { annotations: { [MARK_ANNOTATION]: random.pick(marks) } })
}

/** The same Pod under another Pod's owner, a made-up one, or none. */
export function forgeOwner(random: Random, pod: JsonObject, others: readonly JsonObject[]) {
  const job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    name: 'db-29000000',
    uid: 'a',
    controller: true,
  }
  const ofOther = objectsAt(random.pick(others), 'metadata', 'ownerReferences')
  return withMetadata(pod, { ownerReferences: random.pick([ofOther, ofOther, [job], []]) })
}

export const INJECTOR = 'inject.example.com'

/** Its name sorts before that of the webhooks that pin, and it is called again if the Pod changes. */
export function createInjector(): JsonObject {
  const whole = catchAll('mutate', [{ name: INJECTOR, url: `https://${INJECTOR}` }])
  const webhooks = objectsAt(whole, 'webhooks').map((each) => ({
    ...each,
    reinvocationPolicy: 'IfNeeded',
  }))
  return { ...withMetadata(whole, { name: INJECTOR }), webhooks }
}

/** Ends the word for an injector that waits until the API server calls it a second time. */
export const LATE = 'once there is a digest'

/** What the injector does to a Pod, and a word for that. */
export function drawInjection(random: Random, supply: Supply): [string, OtherWebhook] {
  const { tagged } = random.pick([...supply.signed, supply.unsigned[0]!])
  const adding: OtherWebhook = (pod) => {
    const others = objectsAt(pod, 'spec', 'containers')
    if (others.some(({ name }) => name === 'sidecar')) return pod
    const containers = [...others, { name: 'sidecar', image: tagged }]
    return { ...pod, spec: { ...objectAt(pod, 'spec'), containers } }
  }
  return random.pick<[string, OtherWebhook]>([
    [`adds ${tagged}`, adding],
    [`adds ${tagged} ${LATE}`, (pod) => (listImages(pod).some(isPinned) ? adding(pod) : pod)],
    ['replaces the annotations', (pod) => withMetadata(pod, { annotations: { injected: 'yes' } })],
  ])
}
