// A process that plays the history of each seed that it is sent.
import { checkHistory } from './check.ts'
import { listMetPairs } from './coverage.ts'
import { drawHistory } from './draw/history.ts'
import { ModelApiServer } from './play/model.ts'
import { Stage } from './play/play.ts'
import { reportFailure } from './shrink.ts'

export interface Played {
  requests: number
  refused: number
  pairs: string[]
  excuses: string[]
  nothingNew: number
  failure: string | undefined
}

const stage = new Stage(new ModelApiServer())

async function play(seed: number): Promise<Played> {
  const history = drawHistory(seed)
  const { plays, failures, excuses, nothingNew } = await checkHistory(stage, history)
  const repeat = `To repeat it, run: TEST_SEED=${seed} npm run test:histories -- random`
  return {
    requests: plays.flat().length,
    refused: plays.flat().filter(({ admitted }) => !admitted).length,
    pairs: plays.flatMap(listMetPairs),
    excuses,
    nothingNew,
    failure:
      failures[0] && `${await reportFailure(stage, history, failures[0].promise)}\n\n${repeat}`,
  }
}

process.on('message', async (seed: number) => process.send!(await play(seed)))
process.on('disconnect', () => stage.close())
process.send!('ready')
