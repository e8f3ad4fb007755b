import { attest } from '#cli/emulators/publish/sign.ts'
import { BY_ANNOTATION, IGNORE, image, policy, world } from './setup.ts'

const SLSA = 'https://slsa.dev/provenance/v1'

export const byKey = (name: 'release' | 'other') => ({
  name,
  cosign: { key: { data: world.keys[name] }, ctlog: IGNORE },
})

export const text = (attestors: readonly object[] = [BY_ANNOTATION]) =>
  policy(attestors, {
    attestations: [{ name: 'slsa', intoto: { type: SLSA } }],
    validations: [
      {
        expression:
          'images.containers.all(i, verifyAttestationSignatures(i, attestations.slsa, [attestors.by]) > 0)',
        message: 'no provenance',
      },
      {
        expression:
          'images.containers.all(i, extractPayload(i, attestations.slsa).predicate.builder == "ci")',
        message: 'built elsewhere',
      },
    ],
  })

export async function attested(predicate: object) {
  const one = await image()
  const { release } = world.signers
  await attest(one.target, one, release, { predicateType: SLSA, predicate, layout: 'tag' })
  return one
}
