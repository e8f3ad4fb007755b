import { afterAll, beforeAll, beforeEach } from 'vitest'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { JsonObject } from '#shared/json.ts'
import { mintRoot } from '#test/fakes/pki.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  createWorld,
  type PushedImage,
  podWith,
  START,
  said,
  type World,
} from '#test/fakes/world.ts'
import { policyDocument } from '../../policy/documents.ts'

const DAY = 86_400_000
export const validity = [new Date(START - DAY), new Date(START + DAY)] as const
export const root = mintRoot({ validity })

export let world: World
export let signed: PushedImage
export let foreign: PushedImage

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useSignedImages(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    foreign = await world.push('shop/foreign', ['other'])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export const IGNORE = { insecureIgnoreTlog: true, insecureIgnoreSCT: true }
/** The key is an annotation of the Pod: what a policy that trusts its users would say, and what a test can change. */
export const BY_ANNOTATION = {
  name: 'by',
  cosign: { key: { expression: 'object.metadata.annotations.key' }, ctlog: IGNORE },
}

export const signedBy = (...names: string[]) =>
  `images.containers.all(i, verifyImageSignatures(i, [${names.map((n) => `attestors.${n}`).join()}]) > 0)`

/** A policy as JSON, which is YAML too. */
export function policy(attestors: readonly object[] = [BY_ANNOTATION], spec: object = {}): string {
  const validations = [{ expression: signedBy('by'), message: 'not signed' }]
  return JSON.stringify(policyDocument({ attestors, validations, ...spec }, 'asked'))
}

export const pod = (image: PushedImage, annotations: JsonObject = {}): JsonObject =>
  podWith([image.tagged], { name: 'web', namespace: 'shop', annotations })

export async function verdict(text: string, object: JsonObject, options?: Partial<EngineOptions>) {
  return said((await admit(await world.engine([text], options), object)).validated)
}

let pushed = 0
export const image = () => world.push(`asked/${++pushed}`, [])
