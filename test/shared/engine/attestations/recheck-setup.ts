import { attest } from '#cli/emulators/publish/sign.ts'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import { callFor, type PushedImage, podWith, requestFor, said } from '#test/fakes/world.ts'
import { only, policy, VERIFIED, VULN, world } from './setup.ts'

const PREDICATE = 'extractPayload(i, attestations.slsa).predicate'
export const [ADMITTED, DENIED] = ['admitted', 'it is false']

/** A scan has to be clean or, with `isDated`, younger than 30 seconds. */
export function scanned({ isDated = false, ...spec }: Record<string, unknown> = {}): string[] {
  const isYoung = `timestamp(${PREDICATE}.metadata.scanFinishedOn) > time.now() - duration("30s")`
  const attestations = [{ name: 'slsa', intoto: { type: VULN } }]
  const check = isDated ? isYoung : `${PREDICATE}.isClean`
  const expression = `${VERIFIED} && images.containers.all(i, ${check})`
  return [policy({ attestations, spec, ...only(expression) })]
}

export async function scan(one: PushedImage, isClean: boolean | undefined): Promise<PushedImage> {
  const metadata = { scanFinishedOn: new Date(++world.clock.now).toISOString() }
  const predicate = { ...(isClean !== undefined && { isClean }), metadata }
  await attest(one.target, one, world.signers.release, {
    predicateType: VULN,
    predicate,
    layout: 'tag',
  })
  return one
}

export const validate = async (
  engine: Engine,
  { pinned }: PushedImage,
  call?: Partial<EngineCall>,
) => said(await engine.validate(requestFor(podWith([pinned])), callFor(call)))

export async function startPhases(
  onMissing: 'verify' | 'deny',
  policies = scanned(),
): Promise<Engine> {
  const start = () => world.engine(policies, { outcomes: { onMissing, lifetimeMs: 120_000 } })
  return { mutate: (await start()).mutate, validate: (await start()).validate }
}
