import { attest } from '#cli/emulators/publish/sign.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { admit, type KeyName, type PushedImage, podWith } from '#test/fakes/world.ts'
import { sign } from '../admission/several-attestors-setup.ts'
import { byKey, image, PROVENANCE, policy, world } from './setup.ts'

/** Nobody can say what this attestor has signed, because the tests have no key service. */
const RETIRED = {
  name: 'retired',
  cosign: {
    key: { kms: 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/a' },
    ctlog: { insecureIgnoreTlog: true },
  },
}

const list = (names: string[]) => `[${names.map((name) => `attestors.${name}`).join(', ')}]`
export const signedBy = (...names: string[]) => `verifyImageSignatures(image, ${list(names)})`
export const attestedBy = (...names: string[]) =>
  `verifyAttestationSignatures(image, attestations.slsa, ${list(names)})`
export const PASSED = 'extractPayload(image, attestations.slsa).predicate.result == "PASSED"'
export const passedBy = (...names: string[]) => `${attestedBy(...names)} > 0 && ${PASSED}`
export const forAll = (condition: string) => `images.containers.all(image, ${condition})`

export type Results = Partial<Record<KeyName, 'PASSED' | 'FAILED'>>

/** A new image that the release key has signed, with the result that each key has attested. */
export async function pushTested(results: Results): Promise<PushedImage> {
  const one = await image()
  await sign(one, 'release')
  for (const name of ['release', 'audit', 'other'] as const) {
    const result = results[name]
    if (result === undefined) continue
    const attestation = { ...PROVENANCE, predicate: { result }, layout: 'dsse' } as const
    await attest(one.target, one, world.signers[name], attestation)
  }
  return one
}

/** A policy whose validations want these conditions of each image. */
export function withConditions(conditions: readonly string[], spec: object = {}): string {
  return policy({
    attestors: [byKey('release'), byKey('audit'), byKey('other'), RETIRED],
    validations: conditions.map((each, at) => ({ expression: forAll(each), message: `no ${at}` })),
    spec,
  })
}

export const ONLY_SEALS: Partial<EngineOptions> = {
  outcomes: { onMissing: 'deny', lifetimeMs: 60_000 },
}

/** `admitted` or the status code of the denial, if a cold and a warm instance agree, and else both. */
export async function decideTwice(
  text: string,
  images: readonly PushedImage[],
  options?: Partial<EngineOptions>,
): Promise<string> {
  const engine = await world.engine([text], options)
  const decide = async () => {
    const { validated } = await admit(engine, podWith(images.map(({ pinned }) => pinned)))
    return validated.allowed ? 'admitted' : String(validated.status?.code)
  }
  return [...new Set([await decide(), await decide()])].join(', then ')
}
