// Runs checks, compares their results with the recorded ones, and prints what compat.test.ts reads.
import { existsSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Excuses } from './excuses.mjs'
import { countersign, data, isRecording, read, runMany, words, work } from './workspace.mjs'

/** A difference can quote a whole output, so only `--only` prints more characters of it than these. */
const MAX_SHOWN_LENGTH = 500

const readFlag = (flag) =>
  process.argv.find((arg) => arg.startsWith(flag))?.slice(flag.length) ?? ''

/** `--only=TEXT` runs only the checks with TEXT in their name, each with all its differences. */
const only = readFlag('--only=')
/** `--groups=PATTERN` runs only the groups whose names match. */
const groupNames = readFlag('--groups=')
const counts = { passed: 0, failed: 0 }
const excusesFile = path.join(data, '../excuses.json')
// A release does not differ from itself, and stored data has no excuses.
const hasExcuses = !isRecording && existsSync(excusesFile)
const excuses = new Excuses(hasExcuses ? JSON.parse(read(excusesFile)) : [])

export const shorten = (text) => String(text).trim().replaceAll(/\s+/g, ' ').slice(0, 300)

export const expectCode = ({ code, err, out }, wanted) =>
  code !== wanted && `exit code ${code}, was ${wanted}: ${shorten(err || out)}`

/** `run` returns lines that say what is wrong. Falsy items are ignored. */
export async function check(name, run) {
  if (!name.includes(only)) return
  const lines = await Promise.resolve()
    .then(run)
    .catch((thrown) => [shorten(thrown?.message || thrown)])
  report(name, excuses.apply(name, lines.filter(Boolean)))
}

/** Runs functions with several checks each, in turn. If one throws between its checks, that is a failed check too. */
export async function checkGroups(...groups) {
  for (const group of groups.filter(({ name }) => name.match(groupNames)))
    await group().catch((thrown) => report(`${group.name}: its setup`, [shorten(thrown.message)]))
}

function report(name, wrong) {
  counts[wrong.length === 0 ? 'passed' : 'failed']++
  const shown = only ? wrong : wrong.slice(0, 3).map((line) => line.slice(0, MAX_SHOWN_LENGTH))
  const more = wrong.length > shown.length ? [`and ${wrong.length - shown.length} more`] : []
  if (wrong.length > 0)
    console.log(`FAILED ${name}: ${[...shown, ...more].join(only ? '\n  ' : '; ')}`)
}

const records = new Map()

/** The values in data/out/FILE.json, by name. */
export function getRecorded(file) {
  if (!records.has(file))
    records.set(file, isRecording ? {} : JSON.parse(read(data, 'out', `${file}.json`)))
  return records.get(file)
}

/** The working folder differs with each run. */
const withPlaceholders = (text) => text.replaceAll(work, 'WORK')

/** What `compare` finds between the recorded value and this one. `--record` stores this one. */
export function compareRecorded(file, name, value, compare) {
  const now = JSON.parse(withPlaceholders(JSON.stringify(value ?? null)))
  if (isRecording) getRecorded(file)[name] = now
  return compare(getRecorded(file)[name], now)
}

/** Checks rows of `[command line, what is kept of the answer besides its exit code]`, in order. */
export async function checkOutputs(file, rows, compare, options) {
  const runs = rows.map(([line]) => words(line))
  const answers = await runMany(runs, options)
  for (const [index, [line, keep]] of rows.entries()) {
    const name = `${index + 1}. ${withPlaceholders(line)}`
    const title = `${file} ${name}`
    const judge = (answer) => {
      try {
        return compareRecorded(file, name, { code: answer.code, kept: keep(answer) }, compare)
      } catch (thrown) {
        const wanted = getRecorded(file)[name]?.code ?? 0
        return [expectCode(answer, wanted) || shorten(thrown.message)]
      }
    }
    const holds = (wrong) => wrong.every((each) => excuses.has(title, each))
    await check(title, async () => {
      const first = answers[index] && judge(answers[index])
      if (first && holds(first)) return first
      // No release promised that commands can share a process, so a failed one gets its own.
      const second = judge(await countersign(runs[index], options))
      // A command such as init refuses a second run, which says less than the first.
      return holds(second) ? second : (first ?? second)
    })
  }
}

/** Writes the recordings under `--record`, fails each unused excuse, prints the counts, and ends the process. */
export function finish() {
  for (const [file, values] of isRecording ? records : []) {
    const lines = Object.entries(values).map((entry) =>
      entry.map((each) => JSON.stringify(each)).join(': '),
    )
    writeFileSync(path.join(data, 'out', `${file}.json`), `{\n${lines.join(',\n')}\n}\n`)
  }
  for (const { check: name, difference } of excuses.listUnused()) {
    if (name.includes(only) && !groupNames)
      report(name, [`remove the stale excuse for ${difference}`])
  }
  console.log(`${counts.passed} passed, ${counts.failed} failed`)
  process.exit(counts.failed > 0 ? 1 : 0)
}
