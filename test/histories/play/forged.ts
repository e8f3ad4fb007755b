// The Pods that somebody makes from another Pod's owner and annotations.
import { objectAt, stringAt, withFields, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import type { Registry } from '../attempt.ts'
import type { Workload, WorkloadStep } from '../history.ts'
import { parseName, resolveTag } from '../names.ts'
import { withDigests } from './images.ts'
import { writeManifest } from './objects.ts'

export type Forgery = Extract<WorkloadStep, { do: 'forge' }>

/** Makes a seal current, and has it say of this image what it said of its first one. Its MAC stays. */
function editSeal(seal: string, image: string, registry: Registry): string {
  const [version, key, body = '', mac] = seal.split('.')
  const read = JSON.parse(Buffer.from(body, 'base64url').toString())
  const build = resolveTag(image, registry) ?? 'b3'
  const pinned = withDigests(parseName(image).digest ? image : `${image}@${build}`)
  const times = { iat: Date.now(), exp: Date.now() + read.exp - read.iat }
  const edited = { ...read, ...times, images: read.images.with(0, pinned) }
  return [version, key, Buffer.from(JSON.stringify(edited)).toString('base64url'), mac].join('.')
}

export function writeForgedPod(
  forged: Workload,
  model: JsonObject,
  { isBare, claims }: Forgery,
  registry: Registry,
): JsonObject {
  const { ownerReferences, generateName = 'forged-' } = objectAt(model, 'metadata')
  const manifest = writeManifest(forged)
  const hash = stringAt(model, 'metadata', 'labels', 'pod-template-hash')
  const seal = stringAt(model, 'metadata', 'annotations', SEAL_ANNOTATION)
  const hasFacts = Buffer.from(seal.split('.')[2] ?? '', 'base64url').includes('"images":["')
  const annotations = {
    ...objectAt(model, 'metadata', 'annotations'),
    ...(claims === 'a node' && { 'kubernetes.io/config.mirror': 'forged' }),
    ...(claims === 'a seal' &&
      hasFacts && { [SEAL_ANNOTATION]: editSeal(seal, forged.containers[0]!, registry) }),
  }
  const spec = { ...objectAt(manifest, 'spec'), ...(claims === 'a node' && { nodeName: 'node' }) }
  return withMetadata(withFields(manifest, { spec }), {
    name: undefined,
    generateName,
    labels: {
      ...objectAt(manifest, 'metadata', 'labels'),
      ...(hash && { 'pod-template-hash': hash }),
    },
    annotations,
    ownerReferences: isBare ? undefined : ownerReferences,
  })
}
