import { afterAll, beforeAll, beforeEach } from 'vitest'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'

export let world: World
export let signed: PushedImage
export let excused: PushedImage
export let unsigned: PushedImage

/** A PolicyException for the policy `signed`, its spec given in JSON. */
export function exceptionText(
  spec: object = {},
  { name = 'let', namespace = 'shop' } = {},
): string {
  const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'signed' }]
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace },
    spec: { policyRefs, ...spec },
  })
}

export const pinsOf = ({ patch }: { patch: readonly { path: string }[] }) =>
  patch.filter(({ path }) => path.startsWith('/spec')).length

export const condition = (expression: string) => ({ matchConditions: [{ name: 'c', expression }] })

export const texts = (images: string[]) => [policyText(world.keys), exceptionText({ images })]

export function useImages(): void {
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    excused = await world.push('tools/pause', [])
    unsigned = await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}
