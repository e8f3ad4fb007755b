import type { Api } from '#test/cluster/parts/api.ts'
import { type MachineSpeed, NO_WEBHOOKS } from '../../machine-speed.ts'
import { pinned, type TaggedImage } from '../images.ts'
import { send, times } from '../load.ts'
import { prove } from '../pods.ts'
import { printVerdicts } from '../report.ts'
import { type Arrival, DRAIN, ONE_POD, ROLLOUT } from './arrivals.ts'
import { LISTED } from './changes.ts'
import type { Entrant } from './functions.ts'
import { padList } from './list.ts'
import { judgeListed, judgeUnlisted, NAMES, printMeasured } from './listed-report.ts'
import { measureArrival } from './measure.ts'
import type { Measured } from './report.ts'
import type { Services } from './services.ts'

interface Field extends Services {
  api: Api
  speed: MachineSpeed
  /** This checkout's functions come first, with warm instances. */
  entrants: readonly Entrant[]
  scale: number
}

/** An entrant, and the API server that gets its Pods. */
export type Side = Entrant & { api: Api }

const LONG_LIST = 5000
const ROUNDS = 10
const UNLISTED_PODS = 200
/** These open the connections, and warm up what only a listed Pod runs. */
const WARM_UP_PODS = 500

const LEGEND = `Pods of pinned workloads that sync has listed. Ratify has their results in its cache, and the
API server without webhooks is a second one. Time for all, invocations and requests are for one round.`

/** Measures Pods in and beside the list, which has the `known` images. False if a target is missed. */
export async function compareListed(field: Field, known: readonly TaggedImage[]): Promise<boolean> {
  const { api, images, entrants, scale, speed } = field
  const off = { ...entrants[0]!, name: NAMES.off, api }
  const on = { ...off, name: NAMES.on, namespace: LISTED }
  const [unlisted] = (await images.signed(1)).map(pinned)
  const bare = { ...NO_WEBHOOKS, api: await speed.getApi() }
  const ratify = entrants.filter(({ role }) => role === 'ratify')
  const sides = [on, ...ratify.map((each) => ({ ...each, api })), bare]
  for (const side of [on, bare])
    await send(
      side.api,
      side,
      times(WARM_UP_PODS * scale, () => known.slice(0, 1)),
      20,
    )
  console.log(`\n${LEGEND}`)
  const met: boolean[] = []
  for (const entries of [known.length, LONG_LIST]) {
    await padList(api, entries, known.at(-1)!)
    await prove(api, on, unlisted!, pinned(await images.unsigned()))
    for (const arrival of [ROLLOUT, DRAIN]) {
      const turns = await takeTurns(field, sides, arrival, known, ROUNDS)
      printMeasured(`${arrival.title}, listed among ${entries} entries`, turns)
      met.push(printVerdicts(judgeListed(turns)))
    }
    const turns = await takeTurns(field, [on, off], ONE_POD, [unlisted!], UNLISTED_PODS)
    printMeasured(`One pinned Pod that is not among ${entries} entries`, turns)
    met.push(printVerdicts(judgeUnlisted(turns)))
    await speed.sample(`after the list of ${entries} entries`)
  }
  return met.every(Boolean)
}

/** Gives each side the same Pods, in turns whose order rotates. */
export async function takeTurns(
  field: Services & { scale: number },
  sides: readonly Side[],
  arrival: Arrival,
  images: readonly TaggedImage[],
  rounds: number,
): Promise<Measured[]> {
  const onePodEach = arrival.replicas.map((_, at) => [images[at]!])
  const turns: Measured[] = []
  for (let round = 0; round < rounds * field.scale; round++) {
    for (let turn = 0; turn < sides.length; turn++) {
      const side = sides[(round + turn) % sides.length]!
      // Its results last ten seconds, and it is measured at its best.
      if (side.role === 'ratify') await send(side.api, side, onePodEach, 10)
      turns.push(await measureArrival({ ...field, api: side.api }, side, { arrival, images }))
    }
  }
  return turns
}
