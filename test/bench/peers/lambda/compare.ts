import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import type { Api } from '#test/cluster/parts/api.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { awsClient } from '#test/contract/runtimes/aws-client.ts'
import type { MachineSpeed } from '../../machine-speed.ts'
import type { Attempt } from '../contender.ts'
import { pinned } from '../images.ts'
import { send, times } from '../load.ts'
import type { PeerOptions } from '../options.ts'
import { startRatify } from '../others.ts'
import { install, prove } from '../pods.ts'
import { CLI, findOtherCli, nodeProgram } from '../programs.ts'
import { printVerdicts } from '../report.ts'
import { ARRIVALS, arrive, batchesOf, DRAIN } from './arrivals.ts'
import { printFirstReviews } from './first-review.ts'
import { type Entrant, startFunctions } from './functions.ts'
import { PING_INTERVAL_MS, passIdleHour, provision } from './idle.ts'
import { syncList } from './list.ts'
import { compareListed } from './listed.ts'
import { NAMES } from './listed-report.ts'
import { measureArrival } from './measure.ts'
import { judgeLonePod, judgeRollouts, printPings, printRows, TARIFF, type Turn } from './report.ts'
import { IMAGES, isPinged, ROWS, type Row } from './rows.ts'
import { DELAYS_MS, leadRatifyToEcr, type Services, startServices } from './services.ts'

interface Field extends Services {
  api: Api
  entrants: readonly Entrant[]
  scale: number
  speed: MachineSpeed
}

const OWN_NAME = 'Countersign'
/** About 50 for each instance: few on Lambda see the thousands that V8 needs to optimise all code. */
const WARM_UP_PODS = 1000

const LEGEND = `Every contender has admitted and pinned a signed image, and denied an unsigned one.
A request takes ${DELAYS_MS.functions} ms more to the functions, ${DELAYS_MS.api} to KMS and ECR's API, ${DELAYS_MS.registry} to the registry, and none to Ratify.
  idle      A ping has started one instance of each function. It has admitted one other Pod, and then
            had only a ping every ${PING_INTERVAL_MS / 60_000} minutes for an hour. AWS does not promise to reuse an instance.
  unused    The same, but the instance has never had a Pod.
  provisioned  So many instances of each function have run their init, and then had no request for an hour.
  cold      No instance runs, though Ratify does.
  warm      Enough instances run, and they have admitted other Pods.
  new       Nobody has seen the images or their repositories.
  repeated  The same Pods came a moment ago.
Time for all, instances started and requests are for one round. Billed time is in ms, with init phases.
Prices are for ${FULL_CPU_MEMORY_MB} MB at arm64's $${TARIFF.gbSecond} a GB-second, $${TARIFF.millionInvocations} a million invocations,
and at $${TARIFF.millionMacs} a million of KMS's GenerateMac and $${TARIFF.millionPublicKeys} a million of its GetPublicKey.
Provisioned instances cost $${TARIFF.provisionedGbSecond} a GB-second all month, and $${TARIFF.gbSecondOfProvisioned} more while they run.`

/** Measures the built functions beside Ratify. Throws on a wrong verdict, and returns false if a target is missed. */
export async function compareLambda(
  { scale, beside }: PeerOptions,
  attempt: Attempt,
  speed: MachineSpeed,
): Promise<boolean> {
  const missing = ['etcd', 'kube-apiserver', 'kubectl'].filter(isMissing)
  if (missing.length > 0)
    throw new Error(`not in KUBEBUILDER_ASSETS or on the PATH: ${missing.join(', ')}`)
  const token = newToken()
  const builds = [
    { name: OWN_NAME, cli: CLI, listedTokenHash: await hashToken(token) },
    ...(beside === undefined ? [] : [{ name: NAMES.other, cli: findOtherCli(beside) }]),
  ]
  // The official build. That of conda-forge compiles Node's own modules at every start.
  const { file: node, version } = await nodeProgram('24')
  const client = await awsClient(node)
  const workspace = new Workspace()
  try {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const { aws, images } = await startServices(workspace)
    const ground = { workspace, tls, aws, images }
    const entrants: Entrant[] = []
    for (const build of builds)
      entrants.push(await startFunctions(ground, { ...build, node, client }))
    const ratifyEnv = await leadRatifyToEcr(workspace, aws)
    const ratify = await attempt('Ratify', () => startRatify(ground, ratifyEnv))
    if (ratify !== undefined) entrants.push(ratify)
    const { api } = await startApiServer(workspace, tls, [])
    const known = (await images.signed(DRAIN.replicas.length)).map(pinned)
    // First, because sync refuses an API server that has the webhooks of another cluster.
    await syncList({ api, workspace, aws, token, cli: CLI }, entrants[0]!.lambda!.config, known)
    const [signed] = await images.signed(1)
    for (const entrant of entrants) {
      await install(api, entrant, signed!)
      await prove(api, entrant, signed!, await images.unsigned())
      await prove(api, entrant, pinned(signed!), pinned(await images.unsigned()))
    }
    console.log(`\nLambda functions under AWS's runtime client, on Node ${version}`)
    const field = { api, aws, images, entrants, scale, speed }
    await warmUp(field)
    await speed.sample('after the warm-up')
    // The warm rows and the listed Pods come first, because the other rows end the instances.
    const isWarm = (row: Row) => row.instances === 'warm'
    const turns: Turn[] = []
    for (const row of ROWS.filter(isWarm)) turns.push(...(await runRow(field, row)))
    const isListedMet = await attempt('listed Pods', () => compareListed(field, known))
    for (const row of ROWS.filter((each) => !isWarm(each)))
      turns.push(...(await runRow(field, row)))
    console.log(`\n${LEGEND}`)
    for (const arrival of ARRIVALS) {
      const rows = ROWS.filter((row) => row.arrival === arrival)
      printRows(arrival.title, rows, turns)
    }
    printPings(turns, OWN_NAME)
    await printFirstReviews(field, entrants)
    console.log('\nThe targets')
    return (
      printVerdicts([judgeLonePod(turns, OWN_NAME), ...judgeRollouts(turns, OWN_NAME)]) &&
      isListedMet === true
    )
  } finally {
    await workspace.close()
  }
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

/** In each round, all entrants get the same Pods of new images, in an order that alternates. */
async function runRow(field: Field, row: Row): Promise<Turn[]> {
  const { arrival, instances } = row
  const { isPinned, isRepeated } = IMAGES[row.images]
  const rounds = Math.ceil(arrival.rounds * field.scale)
  const turns: Turn[] = []
  for (let round = 0; round < rounds; round++) {
    const fresh = await field.images.signed(arrival.replicas.length)
    const images = isPinned ? fresh.map(pinned) : fresh
    const earlier = instances === 'idle' ? await field.images.signed(1) : []
    for (const entrant of round % 2 === 0 ? field.entrants : field.entrants.toReversed()) {
      if (instances === 'cold') for (const pool of entrant.lambda?.pools ?? []) await pool.clear()
      // The rounds spread over the time between two pings, in which a cache could expire.
      const share = (round + 0.5) / rounds
      const hour = { share, earlier }
      const pings = isPinged(row) ? await passIdleHour(field, entrant, hour) : undefined
      if (row.count !== undefined) await provision(field, entrant, row.count)
      if (isRepeated) await arrive(field.api, entrant, arrival, images)
      turns.push({ row, pings, ...(await measureArrival(field, entrant, { arrival, images })) })
    }
  }
  await field.speed.sample(`after "${arrival.title}" (${instances}, ${row.images})`)
  return turns
}
