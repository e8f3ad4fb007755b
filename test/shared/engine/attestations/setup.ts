import { afterAll, beforeAll, beforeEach } from 'vitest'
import type { Attested } from '#cli/emulators/publish/formats.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import type { Decision } from '#shared/admission/types.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { type Minted, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  createWorld,
  type KeyName,
  type PushedImage,
  podWith,
  START,
  said,
  type World,
} from '#test/fakes/world.ts'
import { policyDocument } from '../../policy/documents.ts'

export const SLSA = 'https://slsa.dev/provenance/v1'
export const VULN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
export const RIGHT = { builder: { id: 'https://ci.example.com/builder' }, runs: 3 }

const DAY = 86_400_000
export const validity = [new Date(START - DAY), new Date(START + DAY)] as const
export const root = mintRoot({ validity })

export let world: World

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useWorld(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

/** What a policy of these tests may differ in. */
interface PolicyOptions {
  name?: string
  attestors?: readonly object[]
  attestations?: readonly object[]
  validations?: readonly object[]
  spec?: object
}

export const byKey = (name: KeyName) => ({
  name,
  cosign: { key: { data: world.keys[name] }, ctlog: { insecureIgnoreTlog: true } },
})

export const byNotary = (...certs: readonly Minted[]) => ({
  name: 'notary',
  notary: { certs: { value: certs.map(pemOf).join('') } },
})

export const VERIFIED =
  'images.containers.all(i, verifyAttestationSignatures(i, attestations.slsa, [attestors.release]) > 0)'
export const BUILT =
  'images.containers.all(i, extractPayload(i, attestations.slsa).predicate.builder.id == "https://ci.example.com/builder")'

/** A policy as JSON, which is YAML too. */
export function policy(options: PolicyOptions = {}): string {
  const { name = 'built', spec = {} } = options
  const document = {
    attestors: options.attestors ?? [byKey('release')],
    attestations: options.attestations ?? [{ name: 'slsa', intoto: { type: SLSA } }],
    validations: options.validations ?? [
      { expression: VERIFIED, message: 'no provenance' },
      { expression: BUILT, message: 'built elsewhere' },
    ],
    ...spec,
  }
  return JSON.stringify(policyDocument(document, name))
}

/** One validation and nothing else. */
export const only = (expression: string) => ({
  validations: [{ expression, message: 'it is false' }],
})

let pushed = 0
/** A new image without any signature. */
export const image = () => world.push(`attested/${++pushed}`, [])

export const PROVENANCE: Attested = { predicateType: SLSA, predicate: RIGHT, layout: 'tag' }

/** A new image with one attestation by the release key. */
export async function attested(attestation: Partial<Attested> = {}, by: KeyName = 'release') {
  const one = await image()
  await attest(one.target, one, world.signers[by], { ...PROVENANCE, ...attestation })
  return one
}

export async function decide(
  text: string | readonly string[],
  one: PushedImage,
  options?: Partial<EngineOptions>,
): Promise<{ mutated: Decision; validated: Decision }> {
  const engine = await world.engine(typeof text === 'string' ? [text] : text, options)
  return admit(engine, podWith([one.tagged]))
}

/** `admitted`, or the message and the first warning. */
export async function verdict(text: string | readonly string[], one: PushedImage): Promise<string> {
  const { validated } = await decide(text, one)
  return said(validated)
}
