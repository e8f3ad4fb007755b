import { expect } from 'vitest'
import {
  createAttestation,
  createAttestationLayer,
  envelopeBundle,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import type { Engine } from '#shared/engine/types.ts'
import { CREATED_ANNOTATION } from '#shared/signature/layouts/referrer.ts'
import {
  callFor,
  type KeyName,
  type PushedImage,
  podWith,
  requestFor,
  START,
  said,
} from '#test/fakes/world.ts'
import { only, policy, VERIFIED, world } from '../../engine/attestations/setup.ts'
import { origin, pushCopy, startEngine } from './setup.ts'

const VSA = 'https://slsa.dev/verification_summary/v1'

const PASSES = `${VERIFIED} && extractPayload(images.containers[0], attestations.slsa).predicate.result == "PASSED"`

export const [ADMITTED, DENIED] = ['admitted', 'it is false']

export const TIED = 'neither a date nor their order tells which is newer'

/** One attestation. The same object in both registries is copied there, byte for byte. */
export interface Result {
  predicate: object
  /** The hour in the unsigned annotation of a referrer. */
  created?: number
  by?: KeyName
}

export const hour = (count: number) => new Date(START + (count - 24) * 3_600_000).toISOString()

export const passed = (more: object = {}): Result => ({ predicate: { result: 'PASSED', ...more } })

export const failed = (more: object = {}): Result => ({ predicate: { result: 'FAILED', ...more } })

export const [PASSED, FAILED] = [passed(), failed()]

/** Pushes each list in its order, so that its last result is that repository's newest. */
export type Push = (lists: readonly (readonly [PushedImage, readonly Result[]])[]) => Promise<void>

/** Signs each result once. As with cosign, its subject names the repository that has it first. */
function signOnce<T>(sign: (one: PushedImage, result: Result) => Promise<T>) {
  const signed = new Map<Result, Promise<T>>()
  return (one: PushedImage, result: Result) => {
    const made = signed.get(result) ?? sign(one, result)
    signed.set(result, made)
    return made
  }
}

export const toAttested = ({ target, descriptor }: PushedImage, { predicate }: Result) => {
  const subject = [{ name: target.repository, digest: { sha256: descriptor.digest.slice(7) } }]
  return { predicateType: VSA, predicate, statement: { subject } }
}

const getSigner = ({ by = 'release' }: Result) => world.signers[by]

const toAnnotations = ({ created }: Result) =>
  created === undefined ? {} : { [CREATED_ANNOTATION]: hour(created) }

const signLayer = (one: PushedImage, result: Result) =>
  createAttestationLayer(one, getSigner(result), toAttested(one, result))

export const pushTags: Push = async (lists) => {
  const sign = signOnce(signLayer)
  for (const [one, results] of lists) {
    const layers = await Promise.all(results.map((result) => sign(one, result)))
    await pushAttestationTag(one.target, one.digest, layers)
  }
}

export const pushBundles: Push = async (lists) => {
  const sign = signOnce((one, result) =>
    envelopeBundle(toBytes(createAttestation(one, toAttested(one, result))), getSigner(result)),
  )
  for (const [one, results] of lists)
    for (const result of results) {
      const referrer = toBundleReferrer(await sign(one, result), 'dsse', VSA)
      const annotations = { ...referrer.annotations, ...toAnnotations(result) }
      await pushReferrer(one.target, one.descriptor, { ...referrer, annotations })
    }
}

export async function pushBoth(push: Push, atOrigin: readonly Result[], atCopy: readonly Result[]) {
  const { copy, original } = await pushCopy()
  await push([
    [original, atOrigin],
    [copy, atCopy],
  ])
  return { copy, original }
}

export function createEngine(options: object = {}): Promise<Engine> {
  const attestations = [{ name: 'slsa', intoto: { type: VSA } }]
  return startEngine(policy({ attestations, ...only(PASSES), ...options }))
}

/** Without a seal, so that only the engine's own search or cache can answer. */
export const validate = async (engine: Engine, { pinned }: PushedImage) =>
  said(await engine.validate(requestFor(podWith([pinned])), callFor()))

/** Asks once more, to see that the cache gives the same answer. */
export async function expectVerdict(copy: PushedImage, says: string, options?: object) {
  const engine = await createEngine(options)
  expect(await validate(engine, copy)).toContain(says)
  origin.requests.length = 0
  expect(await validate(engine, copy)).toContain(says)
  expect(origin.requests).toEqual([])
}

/** A name, the results at the origin and at the copy, oldest first, and the answer. */
export type Row = [string, Result[], Result[], string]

// biome-ignore format: one row for each case
export const COPIED: Row[] = [
  ['a later failure at the copy denies', [PASSED], [PASSED, FAILED], DENIED],
  ['a later pass at the copy admits', [FAILED], [FAILED, PASSED], ADMITTED],
  ['a failure at the origin after the copying denies', [PASSED, FAILED], [PASSED], DENIED],
  ['a pass at the origin after the copying admits', [FAILED, PASSED], [FAILED], ADMITTED],
  ["the origin's pass does not win a tie", [PASSED], [FAILED], TIED],
  ["the copy's pass does not win a tie", [FAILED], [PASSED], TIED],
  ['a copy in another order brings no old pass back', [PASSED, FAILED], [FAILED, PASSED], TIED],
]
