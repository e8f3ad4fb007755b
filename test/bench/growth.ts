import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import {
  callFor,
  createWorld,
  patched,
  podWith,
  policyText,
  requestFor,
} from '#test/fakes/world.ts'
import { type Bench, measure, type Row } from './measure.ts'

const SIZES = [1, 10, 100]
/** Caps policies × containers: 100 × 100 would exceed a request's limit on checks. */
const MAX_CHECKS = 1000
/** The most CPU for this review, as a multiple of the baseline. */
const TARGET = { policies: 20, containers: 10, ratio: 300 }
/** The slowdown allowed for 100 times the input: linear, with a factor of two for noise. */
const MAX_GROWTH = 200

/**
 * Benchmarks one sealed review by number of policies and containers. The baseline parses and
 * serialises a ten-container Pod.
 */
export async function growthRows(): Promise<Row[]> {
  const world = await createWorld()
  try {
    const images = await Promise.all(
      Array.from({ length: 100 }, (_, i) => world.push(`bench/app-${i}`, ['release'])),
    )
    const bench = async (policies: number, containers: number): Promise<Bench> => {
      const texts = Array.from({ length: policies }, (_, i) =>
        policyText(world.keys, { name: `signed-${i}` }),
      )
      const engine = await world.engine(texts, {
        outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
      })
      const pod = podWith(images.slice(0, containers).map(({ tagged }) => tagged))
      const mutated = await engine.mutate(requestFor(pod), callFor())
      const request = requestFor(patched(pod, mutated))
      return {
        name: `validate: ${policies} policies, ${containers} containers`,
        runs: Math.max(3, Math.ceil(1000 / (policies * containers))),
        run: async () => {
          const { allowed, record, status } = await engine.validate(request, callFor())
          if (!allowed || record.seal !== 'open') throw new Error(status?.message)
        },
      }
    }
    const benches: Bench[] = []
    for (const policies of SIZES) {
      for (const containers of SIZES) {
        if (policies * containers <= MAX_CHECKS) benches.push(await bench(policies, containers))
      }
    }
    benches.push(await bench(TARGET.policies, TARGET.containers))
    const text = JSON.stringify(podWith(images.slice(0, 10).map(({ pinned }) => pinned)))
    const baseline: Bench = {
      name: 'baseline: read and write a 10-container Pod as JSON',
      run: () => JSON.stringify(JSON.parse(text)),
      runs: 2000,
    }
    return await measure(baseline, benches)
  } finally {
    await world.close()
  }
}

/** Describes the first missed target, if any. */
export function growthError(rows: readonly Row[]): string | undefined {
  const cpuOf = (policies: number, containers: number) =>
    rows.find(({ name }) => name === `validate: ${policies} policies, ${containers} containers`)
  const target = cpuOf(TARGET.policies, TARGET.containers)
  if (target !== undefined && target.ratio > TARGET.ratio) {
    return `${target.name}: more than ×${TARGET.ratio}`
  }
  const [one, hundred] = [cpuOf(10, 1), cpuOf(10, 100)]
  const [few, many] = [cpuOf(1, 10), cpuOf(100, 10)]
  for (const [small, large] of [
    [one, hundred],
    [few, many],
  ]) {
    if (small && large && large.cpuUs > small.cpuUs * MAX_GROWTH) {
      return `${large.name}: more than ×${MAX_GROWTH} of ${small.name}`
    }
  }
  return undefined
}
