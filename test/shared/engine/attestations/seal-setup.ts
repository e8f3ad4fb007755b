import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import { attestationTag } from '#shared/signature/layouts/cosign.ts'
import { callFor, type PushedImage, patched, podWith, requestFor } from '#test/fakes/world.ts'
import { world } from './setup.ts'

/** The object as mutate leaves it, and engines that know nothing. */
export async function handedOver(
  one: PushedImage,
  text: string,
  options?: Partial<EngineOptions>,
): Promise<{
  final: ReturnType<typeof podWith>
  fresh: Engine
  warm: Engine
}> {
  const warm = await world.engine([text], options)
  const pod = podWith([one.tagged])
  const mutated = await warm.mutate(requestFor(pod), callFor())
  const final = patched(pod, mutated)
  world.registry.requests.length = 0
  return { final, warm, fresh: await world.engine([text], options) }
}
export const urls = () =>
  world.registry.requests.map(({ url }) => url.replace(/^\/v2\/attested\/\d+/, ''))
export const validate = (engine: Engine, final: ReturnType<typeof podWith>) =>
  engine.validate(requestFor(final), callFor())
export const blobOf = (one: PushedImage) => {
  const stored = world.registry.repositories.get(one.target.repository)
  const manifest = stored?.manifest(attestationTag(one.digest))
  return JSON.parse(manifest?.bytes.toString() ?? '{}').layers.at(-1).digest as string
}
export const STRICT = { outcomes: { onMissing: 'deny' as const, lifetimeMs: 120_000 } }
