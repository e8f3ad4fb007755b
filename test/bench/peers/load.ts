import pLimit from 'p-limit'
import type { Api } from '#test/cluster/parts/api.ts'
import { type Case, MOST_CONTAINERS } from './cases.ts'
import type { Contender, Webhooks } from './contender.ts'
import type { Images, TaggedImage } from './images.ts'
import { checkPinned, createPod } from './pods.ts'
import { cpuMs } from './proc.ts'
import type { Sample } from './report.ts'

/** The images of each Pod. */
type Pods = readonly (readonly TaggedImage[])[]

export interface Field {
  api: Api
  images: Images
  contenders: readonly Contender[]
  /** The signed images of the warm cases. */
  known: readonly TaggedImage[]
  scale: number
}

const ROUNDS = 10
/** V8 optimises a function that runs once for each Pod after about 3000 of them. */
const WARM_UP_PODS = 5000
/** Go has no JIT: it needs only its connections, its caches and its heap. */
const GO_WARM_UP_PODS = 300
const WARM_UP_NEW_IMAGES = 100
const WARM_UP_SIZES = [1, 1, 3, 1, 1, 3, 1, 1, 3, MOST_CONTAINERS]

export const times = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i))

/** Sends every contender Pods of the kinds that the cases have. */
export async function warmUp(field: Field, cases: readonly Case[]): Promise<void> {
  const { api, images, contenders, known, scale } = field
  const hasNew = cases.some(({ kind }) => kind !== 'warm')
  const fresh = hasNew ? await images.signed(WARM_UP_NEW_IMAGES * scale) : []
  for (const contender of contenders) {
    const count = ['countersign', 'bare'].includes(contender.role) ? WARM_UP_PODS : GO_WARM_UP_PODS
    const pods = times(count * scale, (i) =>
      known.slice(0, WARM_UP_SIZES[i % WARM_UP_SIZES.length]),
    )
    // Mixed in, so that the JIT does not discard code that it compiled for known images alone.
    for (const [i, image] of fresh.entries())
      pods[Math.floor((i * pods.length) / fresh.length)] = [image]
    await send(api, contender, pods, 10)
  }
}

/** Gives every contender the same Pods, in turns whose order rotates. */
export async function runCase(field: Field, shape: Case): Promise<Sample[]> {
  const { api, images, contenders, known } = field
  const rounds = await roundsOf(field, shape)
  // Opens the connections, which the first in turn would otherwise pay for.
  const opening = times(shape.connections, () => known.slice(0, shape.containers))
  for (const contender of contenders) await send(api, contender, opening, shape.connections)
  const samples = contenders.map(({ name, role }) => ({
    name,
    role,
    latenciesMs: [] as number[],
    requestsByTurn: [] as number[],
  }))
  // CPU is read around the whole case, so that what a runtime collects or compiles after its turn counts too.
  const before = contenders.map(cpuOf)
  for (const [round, pods] of rounds.entries()) {
    for (let turn = 0; turn < contenders.length; turn++) {
      const i = (round + turn) % contenders.length
      const requests = images.requests()
      samples[i]!.latenciesMs.push(...(await send(api, contenders[i]!, pods, shape.connections)))
      samples[i]!.requestsByTurn.push(images.requests() - requests)
    }
  }
  return contenders.map(cpuOf).map(({ own, adapter }, i) => ({
    ...samples[i]!,
    cpuMs: own - before[i]!.own,
    adapterCpuMs: adapter - before[i]!.adapter,
  }))
}

function cpuOf({ pid, adapterPid }: Contender) {
  return { own: cpuMs(pid), adapter: adapterPid === undefined ? 0 : cpuMs(adapterPid) }
}

async function roundsOf({ images, known, scale }: Field, shape: Case): Promise<Pods[]> {
  const { kind, containers, podsPerTurn } = shape
  const rounds = ROUNDS * scale
  const each = (pod: (round: number, i: number) => readonly TaggedImage[]) =>
    times(rounds, (round) => times(podsPerTurn, (i) => pod(round, i)))
  if (kind === 'warm') return each(() => known.slice(0, containers))
  const fresh = await images.signed(kind === 'burst' ? rounds : rounds * podsPerTurn)
  return each((round, i) => [fresh[kind === 'burst' ? round : round * podsPerTurn + i]!])
}

/** The latency of each Pod. Throws unless all are admitted and pinned, since a denial may be quicker. */
export async function send(api: Api, contender: Webhooks, pods: Pods, connections: number) {
  const answers = await pLimit(connections).map(pods, async (images) => {
    const start = performance.now()
    const pod = await createPod(api, contender, images)
    return { images, pod, ms: performance.now() - start }
  })
  for (const { images, pod } of answers) checkPinned(contender, images, pod)
  return answers.map(({ ms }) => ms)
}
