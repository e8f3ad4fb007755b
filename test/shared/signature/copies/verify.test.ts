import { expect, test } from 'vitest'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { admit, type KeyName, type PushedImage, podWith, said } from '#test/fakes/world.ts'
import { only, policy, useWorld, world } from '../../engine/attestations/setup.ts'
import { origin, pushCopy, startEngine, useOrigin } from './setup.ts'
import { ADMITTED, COUNT, DENIED, UNKNOWN } from './verify-fixtures.ts'

useWorld()
useOrigin()

const signBy = (key: KeyName) => (one: PushedImage) =>
  signImage(one.target, one, [world.signers[key]], 'tag')

test.each<[string, (original: PushedImage) => unknown, string, string]>([
  ['has the signature', signBy('release'), ADMITTED, DENIED],
  ["has another key's signature", signBy('other'), DENIED, ADMITTED],
  [
    'refuses to answer',
    () => origin.failures.add({ kind: 'status', status: 403 }),
    UNKNOWN,
    UNKNOWN,
  ],
])(
  "an unsigned copy's origin decides a signer's policy and a block list if it %s",
  async (_, prepare, signed, blocked) => {
    const { copy, original } = await pushCopy()
    await prepare(original)
    const decide = async (options: object) =>
      said((await admit(await startEngine(policy(options)), podWith([copy.pinned]))).validated)
    const spec = { validationConfigurations: { required: false } }
    expect(await decide(only(`${COUNT} > 0`))).toContain(signed)
    expect(await decide({ ...only(`${COUNT} == 0`), spec })).toContain(blocked)
  },
)
