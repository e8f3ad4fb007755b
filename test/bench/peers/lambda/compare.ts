import { setTimeout as sleep } from 'node:timers/promises'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { TAG_TTL_MS } from '#shared/limits/cache.ts'
import type { Api } from '#test/cluster/parts/api.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { awsClient } from '#test/contract/runtimes/aws-client.ts'
import type { Attempt } from '../contender.ts'
import { pinned, type TaggedImage } from '../images.ts'
import { send, times } from '../load.ts'
import type { PeerOptions } from '../options.ts'
import { startRatify } from '../others.ts'
import { install, prove } from '../pods.ts'
import { CLI, findOtherCli, nodeProgram } from '../programs.ts'
import { ARRIVALS, type Arrival, batchesOf, DRAIN } from './arrivals.ts'
import { type Entrant, startFunctions } from './functions.ts'
import { createListedCluster, syncList } from './list.ts'
import { compareListed } from './listed.ts'
import { NAMES } from './listed-report.ts'
import { measureArrival } from './measure.ts'
import { FORMS, printTurns, TARIFF, type Turn } from './report.ts'
import { DELAYS_MS, type Services, startServices } from './services.ts'

interface Field extends Services {
  api: Api
  entrants: readonly Entrant[]
  scale: number
}

/** One arrival with its images, and the order in which the contenders get it. */
interface Round {
  arrival: Arrival
  form: Turn['form']
  images: readonly TaggedImage[]
  order: readonly Entrant[]
}

/** About 50 for each instance: few on Lambda see the thousands that V8 needs to optimise all code. */
const WARM_UP_PODS = 1000

const LEGEND = `Every contender has admitted and pinned a signed image, and denied an unsigned one.
A request takes ${DELAYS_MS.functions} ms more to the functions, ${DELAYS_MS.kms} to KMS, ${DELAYS_MS.registry} to the registry, and none to Ratify.
  cold         no instance runs, though Ratify does; the images and their repositories are new
  warm, new    instances run; the images and their repositories are new
  warm, again  the same Pods right after: an instance that saw a tag has it in its cache
  warm, later  the same Pods after over ${TAG_TTL_MS / 1000} s: that cache and Ratify's results have expired
Time for all, instances started and requests are for one round. Billed time is in ms, with init phases.
Prices are for 1 GB at $${TARIFF.gbSecond} a GB-second, $${TARIFF.millionInvocations} a million invocations and $${TARIFF.millionKmsRequests} a million KMS requests.
The aim is half of Ratify's median for tags on warm instances. Missing it fails nothing.`

/** Measures the built functions beside Ratify. Throws on a wrong verdict. Only `compareListed` has targets. */
export async function compareLambda(
  { scale, beside }: PeerOptions,
  attempt: Attempt,
): Promise<boolean> {
  const missing = ['etcd', 'kube-apiserver', 'kubectl'].filter(isMissing)
  if (missing.length > 0)
    throw new Error(`not in KUBEBUILDER_ASSETS or on the PATH: ${missing.join(', ')}`)
  const listed = await createListedCluster()
  const builds = [{ name: 'Countersign', cli: CLI, clusters: [listed.entry] }]
  if (beside !== undefined)
    builds.push({ name: NAMES.other, cli: findOtherCli(beside), clusters: [] })
  // The official build. That of conda-forge compiles Node's own modules at every start.
  const { file: node, version } = await nodeProgram('24')
  const client = await awsClient(node)
  const workspace = new Workspace()
  try {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const { kms, images } = await startServices(workspace)
    const ground = { workspace, tls, images }
    const entrants: Entrant[] = []
    for (const build of builds)
      entrants.push(await startFunctions(ground, kms, { ...build, node, client }))
    const ratify = await attempt('Ratify', () => startRatify(ground))
    if (ratify !== undefined) entrants.push(ratify)
    const { api } = await startApiServer(workspace, tls, [])
    const known = (await images.signed(DRAIN.replicas.length)).map(pinned)
    // First, because sync refuses an API server that has the webhooks of another cluster.
    await syncList({ api, workspace, listed, cli: CLI }, entrants[0]!.lambda!.config, known)
    const [signed] = await images.signed(1)
    for (const entrant of entrants) {
      await install(api, entrant, signed!)
      await prove(api, entrant, signed!, await images.unsigned())
      await prove(api, entrant, pinned(signed!), pinned(await images.unsigned()))
    }
    console.log(`\nLambda functions under AWS's runtime client, on Node ${version}`)
    const field = { api, kms, images, entrants, scale }
    await warmUp(field)
    // All warm turns come first, because a cold one ends the instances.
    const warm = new Map<Arrival, Turn[]>()
    for (const arrival of ARRIVALS) warm.set(arrival, await runWarm(field, arrival))
    const isMet = await attempt('listed Pods', () => compareListed({ ...field, tls }, known))
    console.log(`\n${LEGEND}`)
    for (const [arrival, turns] of warm)
      printTurns(arrival.title, [...(await runCold(field, arrival)), ...turns])
    return isMet === true
  } finally {
    await workspace.close()
  }
}

async function runWarm(field: Field, arrival: Arrival): Promise<Turn[]> {
  const rounds = await newRounds(field, arrival)
  const turns: Turn[] = []
  for (const round of rounds) {
    for (const entrant of round.order) {
      turns.push(await takeTurn(field, entrant, round, 'warm, new'))
      turns.push(await takeTurn(field, entrant, round, 'warm, again'))
    }
  }
  await sleep(TAG_TTL_MS + 500)
  for (const round of rounds) {
    for (const entrant of round.order)
      turns.push(await takeTurn(field, entrant, round, 'warm, later'))
  }
  return turns
}

/** Starts as many instances as the largest batch needs. */
async function warmUp({ api, images, entrants, scale }: Field): Promise<void> {
  const most = Math.max(
    ...ARRIVALS.flatMap(({ replicas }) => replicas.flatMap((n) => batchesOf(n))),
  )
  const known = await images.signed(10)
  const pods = times(WARM_UP_PODS * scale, (i) => [known[i % known.length]!])
  const pools = entrants.flatMap(({ lambda }) => lambda?.pools ?? [])
  for (const pool of pools) {
    await pool.fill(most)
    pool.takesTurns = true
  }
  for (const entrant of entrants) {
    // Few at once while instances start, then enough to open the API server's connections.
    await send(api, entrant, pods.slice(0, most), 2)
    await send(api, entrant, pods.slice(most), most)
  }
  for (const pool of pools) pool.takesTurns = false
}

async function runCold(field: Field, arrival: Arrival): Promise<Turn[]> {
  const turns: Turn[] = []
  for (const round of await newRounds(field, arrival)) {
    for (const entrant of round.order) {
      for (const pool of entrant.lambda?.pools ?? []) await pool.clear()
      turns.push(await takeTurn(field, entrant, round, 'cold'))
    }
  }
  return turns
}

async function newRounds({ images, entrants, scale }: Field, arrival: Arrival): Promise<Round[]> {
  const rounds: Round[] = []
  for (let i = 0; i < arrival.rounds * scale; i++) {
    const order = i % 2 === 0 ? entrants : entrants.toReversed()
    for (const form of FORMS) {
      const fresh = await images.signed(arrival.replicas.length)
      rounds.push({ arrival, form, order, images: form === 'tags' ? fresh : fresh.map(pinned) })
    }
  }
  return rounds
}

async function takeTurn(
  field: Field,
  entrant: Entrant,
  round: Round,
  state: Turn['state'],
): Promise<Turn> {
  return { form: round.form, state, ...(await measureArrival(field, entrant, round)) }
}
