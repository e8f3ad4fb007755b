import type { Attempt } from './attempt.ts'
import { excuse } from './excuse.ts'
import type { Files, History } from './history.ts'
import { applyChange, type Stage } from './play/play.ts'
import { describeBroken } from './print.ts'
import { checkNothingNew, checkPlay, comparePlays } from './rules.ts'

export interface Checked {
  /** The requests of the first play, and of the second if there is one. */
  plays: Attempt[][]
  /** The promises that are broken, and no limit of the manual excuses. */
  failures: { promise: string; text: string }[]
  /** The limits that have excused a broken promise, once for each time. */
  excuses: string[]
  /** How often the what-if has said "Lets in nothing new". */
  nothingNew: number
}

/** These files have been loaded already, so comparing them costs little. */
const listDeployed = (attempts: readonly Attempt[]) => [
  ...new Set(attempts.flatMap(({ validate }) => validate ?? [])),
]

/** Plays a history, and again with its change, and holds both against the rules. */
export async function checkHistory(stage: Stage, history: History): Promise<Checked> {
  const { change } = history
  const plays: Attempt[][] = []
  let certain: [before: Files, after: Files][]
  try {
    plays.push(await stage.play(history))
    if (change) plays.push(await stage.play(applyChange(history, change)))
    certain = await stage.listNothingNew(listDeployed(plays.flat()))
  } catch (thrown) {
    const promise = 'Every step can be taken'
    return {
      plays,
      failures: [{ promise, text: `Broken: ${promise}\n${Object(thrown).stack}` }],
      excuses: [],
      nothingNew: 0,
    }
  }
  const broken = [
    ...plays.flatMap(checkPlay),
    ...(change ? comparePlays(change, plays[0]!, plays[1]!) : []),
    ...certain.flatMap(([before, after]) => checkNothingNew(before, after, plays.flat())),
  ]
  const excuses = broken.map(excuse)
  const failures = broken
    .filter((_, at) => excuses[at] === undefined)
    .map((each) => ({
      promise: each.promise,
      text: describeBroken(each, plays[1]?.includes(each.attempt)),
    }))
  return {
    plays,
    failures,
    excuses: excuses.flatMap((each) => each ?? []),
    nothingNew: certain.length,
  }
}
