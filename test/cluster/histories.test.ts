// The random histories run on a model of the API server. These few run on the real one too.
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import type { Attempt } from '#test/histories/attempt.ts'
import { checkHistory } from '#test/histories/check.ts'
import { drawHistory } from '#test/histories/draw/history.ts'
import type { History } from '#test/histories/history.ts'
import { ModelApiServer } from '#test/histories/play/model.ts'
import { Stage } from '#test/histories/play/play.ts'
import { printHistory } from '#test/histories/print.ts'
import { listSeeds } from '#test/runner/random.ts'
import { startRealApiServer } from './parts/histories/real.ts'
import { MISSING } from './parts/programs.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

const readSaved = (name: string): History =>
  parse(readFileSync(new URL(`../histories/cases/${name}.yaml`, import.meta.url), 'utf8'))

const HISTORIES: [string, History][] = [
  ...listSeeds(10, 2).map((seed): [string, History] => [`seed ${seed}`, drawHistory(seed)]),
  // These depend on when the API server calls a webhook again, and on when it generates a name.
  ['an exception that reads the names of two images', readSaved('other-digest-keeps-exception')],
  ['a generated name', readSaved('generated-name-is-pinned')],
]

const toVerdict = ({ title, code, admitted }: Attempt) =>
  `${title}: ${code} ${admitted?.join(', ') ?? 'refused'}`

const findValidating = ({ message }: Attempt) =>
  /webhook "([^"]+\.validate\.[^"]+)"/.exec(message)?.[1]

/**
 * The API server calls validating webhooks at the same time, and passes on the refusal that comes
 * first. So if two of them refuse, the code may be that of either.
 */
function isRace(one: Attempt, other: Attempt): boolean {
  const [first, second] = [one, other].map(findValidating)
  return first !== undefined && second !== undefined && first !== second
}

describe.skipIf(MISSING.length > 0 || SERVER_MINOR < DIGEST_MAP_MINOR)('random histories', () => {
  let workspace: Workspace
  let model: Stage
  let real: Stage

  beforeAll(async () => {
    workspace = new Workspace()
    model = new Stage(new ModelApiServer({ hasTimeouts: false }))
    real = new Stage(await startRealApiServer(workspace))
  })

  afterAll(async () => {
    await Promise.all([model.close(), real?.close()])
    await workspace.close()
  })

  test.each(HISTORIES)(
    'that of %s keeps every promise on the real API server, and gets the verdicts of the model',
    async (_, history) => {
      const onModel = await checkHistory(model, history)
      const onReal = await checkHistory(real, history)
      const about = printHistory(history)
      expect
        .soft(
          onReal.failures.map(({ text }) => text),
          about,
        )
        .toEqual([])
      const modelled = onModel.plays.flat()
      const verdicts = onReal.plays.flat().map((attempt, at) => {
        const other = modelled[at]
        return toVerdict(
          other && isRace(attempt, other) ? { ...attempt, code: other.code } : attempt,
        )
      })
      expect(verdicts, about).toEqual(modelled.map(toVerdict))
    },
  )
})
