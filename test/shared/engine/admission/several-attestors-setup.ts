import { generateKeyPairSync } from 'node:crypto'
import { NONE_UNSIGNED, renderUnsigned } from '#cli/common/sample-policies/signer-policy.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { admit, type KeyName, type PushedImage, podWith } from '#test/fakes/world.ts'
import { byKey, image, only, policy, world } from '../attestations/setup.ts'

/** Rejections have left the cache by then, and good verdicts have not. */
export const LATER_MS = 60_000

export const ALL = '[attestors.other, attestors.release, attestors.audit, attestors.idle]'
export const SIGNATURES = `verifyImageSignatures(image, ${ALL})`
const data = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' })

export function withFour(spec: object, key: object = { data }): string {
  const idle = { name: 'idle', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }
  return policy({ attestors: [byKey('other'), byKey('release'), byKey('audit'), idle], spec })
}

export const asPrinted = (...counts: string[]) => ({
  variables: [
    { name: 'unsigned', expression: renderUnsigned(counts.map((each) => `${each} == 0`)) },
  ],
  ...only(NONE_UNSIGNED),
})
export const forAll = (condition: string) => only(`images.containers.all(image, ${condition})`)
export const sign = (one: PushedImage, ...by: KeyName[]) =>
  signImage(
    one.target,
    one,
    by.map((name) => world.signers[name]),
    'tag',
  )

export async function signed(): Promise<PushedImage> {
  const one = await image()
  await sign(one, 'release')
  return one
}

export async function warmUp(text: string, one: PushedImage, options?: Partial<EngineOptions>) {
  const engine = await world.engine([text], options)
  await admit(engine, podWith([one.pinned]))
  world.clock.now += LATER_MS
  return engine
}

export async function admitAfterSecond(spec: object, options?: Partial<EngineOptions>) {
  const one = await signed()
  const engine = await warmUp(withFour(spec), one, options)
  await sign(one, 'release', 'other')
  return (await admit(engine, podWith([one.pinned]))).validated
}
