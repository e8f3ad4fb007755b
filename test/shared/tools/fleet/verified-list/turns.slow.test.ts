import { expect, test } from 'vitest'
import { type Turn, verifyInTurns } from '#shared/tools/fleet/verified-list/turns.ts'
import { Random } from '#test/generator/random.ts'
import { SEED } from '#test/runner/random.ts'

const create = (kind: string, count: number, members: Partial<Turn> = {}): Turn[] =>
  Array.from({ length: count }, (_, at) => ({
    name: `shop 1=${kind}.example.com/app-${at}:1 0= 0=`,
    until: undefined,
    isUnused: false,
    ...members,
  }))

const isOf = (kind: string) => (turn: Turn) => turn.name.includes(`=${kind}.`)

interface Run {
  /** The entries that take the whole run. */
  hangs?: (turn: Turn) => boolean
  paused?: string
}

const dice = new Random(SEED)
const random = () => dice.next()

/** The entries that a run verifies if it has time for 40. */
async function run(turns: readonly Turn[], { hangs, paused }: Run = {}): Promise<Turn[]> {
  const time = new AbortController()
  const over = new Promise((resolve) => time.signal.addEventListener('abort', resolve))
  const done: Turn[] = []
  const verify = async (turn: Turn) => {
    if (hangs?.(turn)) await over
    else if (done.push(turn) === 40) time.abort()
  }
  const pauses = { isPaused: (host: string) => host === paused }
  setImmediate(() => time.abort())
  await verifyInTurns(turns, verify, { signal: time.signal, pauses, random })
  return done
}

const [SOON, LATER] = [create('soon', 30, { until: 1 }), create('later', 60, { until: 2 })]
const [UNUSED, NEW] = [create('unused', 30, { until: 0, isUnused: true }), create('new', 60)]

test.each<[string, Turn[], Run, string, number]>([
  ['the soonest renewals get half', [...NEW, ...UNUSED, ...LATER, ...SOON], {}, 'soon', 20],
  ['unlisted entries get most of the rest', [...SOON, ...LATER, ...NEW], {}, 'new', 15],
  ['renewals go on if unlisted ones hang', [...NEW, ...LATER], { hangs: isOf('new') }, 'later', 40],
  ['unlisted ones go on if renewals hang', [...SOON, ...NEW], { hangs: isOf('soon') }, 'new', 40],
  [
    'a paused registry holds up no other',
    [...SOON, ...LATER],
    { paused: 'soon.example.com' },
    'later',
    40,
  ],
])('%s', async (_, turns, options, kind, least) => {
  expect((await run(turns, options)).filter(isOf(kind)).length).toBeGreaterThanOrEqual(least)
})

test.each<[string, Turn[], Run]>([
  ['unlisted entries', [...SOON, ...NEW], {}],
  ['entries that expire together', LATER, {}],
  ['entries that expire last, and unused ones', [...SOON, ...LATER, ...UNUSED, ...NEW], {}],
  ['entries behind some that hang', [...SOON.slice(0, 8), ...LATER], { hangs: isOf('soon') }],
])('short runs get to all %s', async (_, turns, options) => {
  const left = new Set(turns.filter((turn) => !options.hangs?.(turn)))
  for (let runs = 0; runs < 500 && left.size > 0; runs++)
    for (const turn of await run(turns, options)) left.delete(turn)
  expect([...left]).toEqual([])
})

test('a run with enough time verifies each entry once, and those of one Pod together', async () => {
  const turns = [...SOON.slice(0, 9), ...UNUSED.slice(0, 3), ...NEW.slice(0, 3)]
  const done = await run([...turns, ...turns.map((turn) => ({ ...turn, until: undefined }))])
  const [first, second] = [0, 1].map((rest) =>
    done.filter((_, at) => at % 2 === rest).map(({ name }) => name),
  )
  expect(first).toEqual(second)
  expect(first?.sort()).toEqual(turns.map(({ name }) => name).sort())
})
