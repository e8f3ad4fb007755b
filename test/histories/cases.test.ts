import { readdirSync, readFileSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { SEED } from '#test/runner/random.ts'
import { checkHistory } from './check.ts'
import { drawHistory } from './draw/history.ts'
import type { History } from './history.ts'
import { ModelApiServer } from './play/model.ts'
import { Stage } from './play/play.ts'
import { shrink } from './shrink.ts'

const FOLDER = new URL('./cases/', import.meta.url)
const stage = new Stage(new ModelApiServer())

afterAll(() => stage.close())

// The first line of each file says what has to hold.
const CASES = readdirSync(FOLDER).map((file) => {
  const text = readFileSync(new URL(file, FOLDER), 'utf8')
  return { title: /^# (.*)/.exec(text)![1], history: parse(text) as History }
})

test.each(CASES)('$title', async ({ history }) => {
  const { plays, failures } = await checkHistory(stage, history)
  expect(failures.map(({ text }) => text)).toEqual([])
  expect(plays.flat().some(({ synced }) => synced)).toBe(true)
})

test('the same seed gives the same verdicts', async () => {
  const listVerdicts = async (on: Stage, seed: number) =>
    (await on.play(drawHistory(seed))).map(({ title, code, admitted }) => [title, code, admitted])
  const other = new Stage(new ModelApiServer())
  for (let seed = SEED; seed < SEED + 5; seed++)
    expect(await listVerdicts(other, seed)).toEqual(await listVerdicts(stage, seed))
  await other.close()
})

test('a history is shrunk to what its failure needs', async () => {
  const image = 'shop.example.com/app:1.0'
  const signer = {
    kind: 'image policy',
    name: 'signed',
    images: ['*'],
    checks: [{ signedBy: ['release'] }],
  }
  const workload = { do: 'apply', name: 'web', kind: 'Pod', containers: [image] }
  const history = {
    files: {
      config: { list: 'tags' },
      documents: [
        { ...signer, timeoutSeconds: 5 },
        { kind: 'rule', name: 'rule' },
      ],
    },
    steps: [
      { do: 'tag', image, build: 'b1' },
      { do: 'deploy' },
      { do: 'sync' },
      { do: 'wait', hours: 3 },
      { ...workload, isStrict: true },
      { do: 'audit' },
    ],
  } as History
  const isDenied = async (tried: History) =>
    (await stage.play(tried)).some(({ message }) => message.includes('Policy signed failed'))
  expect(await shrink(history, isDenied)).toEqual({
    files: { config: {}, documents: [signer] },
    steps: [...history.steps.slice(0, 3), workload],
  })
})
