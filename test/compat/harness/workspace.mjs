// The checkout that a script checks, and a temporary folder in which its build runs.
import { spawn } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

/** A command that runs for this long, in milliseconds, is taken to hang. */
const MAX_RUN_MS = 300_000

const harness = path.dirname(fileURLToPath(import.meta.url))
const [, script, ...args] = process.argv

export const data = path.join(path.dirname(script), 'data')
export const isRecording = args.includes('--record')
export const checkout = path.resolve(args.find((arg) => !arg.startsWith('--')) ?? '.')
export const program = path.join(checkout, 'dist/cli/countersign.mjs')

/** The commits of the releases, by version. That of a release which is being prepared is null. */
export const RELEASES = JSON.parse(readFileSync(path.join(harness, '../releases.json'), 'utf8'))

if (!existsSync(program)) refuse(`${program} does not exist: give a checkout with dist built`)
if (isRecording) refuseOtherVersion()

/** Recording a later version would make whatever it does the promise. */
export function refuseOtherVersion() {
  const [release, commit] = Object.entries(RELEASES).at(-1)
  const { version } = JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8'))
  if (version === release || (commit === null && version === `${release}-dev`)) return
  refuse(`${checkout} has version ${version}: give a checkout of ${release}`)
}

export function refuse(message) {
  console.error(message)
  process.exit(2)
}

export const scratch = mkdtempSync(path.join(os.tmpdir(), 'countersign-compat-'))
/** The working folder of every command. */
export const work = path.join(scratch, 'work')

/** The whole environment of every command. A script adds its own variables. */
export const env = {
  PATH: process.env.PATH,
  HOME: scratch,
  TMPDIR: os.tmpdir(),
  NO_COLOR: '1',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
}

const children = new Set()
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(scratch, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))

export const read = (...parts) => readFileSync(path.join(...parts), 'utf8')
export const words = (line) => line.split(' ')

/** The path of something that a release has stored. */
export const locateStored = (release, ...parts) =>
  path.join(harness, '..', release, 'data', ...parts)

export function copyToWork(folder) {
  cpSync(folder, work, { recursive: true })
  // The search for a config ends at the root of a repository.
  mkdirSync(path.join(work, '.git'))
}

/** Puts shell scripts on the PATH, by the names of the programs that they stand in for. */
export function addPrograms(scripts) {
  const bin = mkdtempSync(path.join(scratch, 'bin-'))
  env.PATH = `${bin}${path.delimiter}${env.PATH}`
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(path.join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
}

/** Lets commands reach servers of the script: `{ 28000: 41234 }` leads the first port to the second. */
export function routePorts(ports) {
  const pairs = Object.entries(ports).map((pair) => pair.join('='))
  env.COMPAT_PORTS = [env.COMPAT_PORTS ?? [], pairs].flat().join(',')
}

/**
 * Starts Node on a file. `out` and `err` grow while it runs, and `ended` adds the exit `code`. With
 * `input: null`, its standard input stays open. With `isServer`, it may run as long as the script.
 * `cwd` is a folder below the working folder.
 */
export function start(
  file,
  parameters = [],
  { input = '', env: added, isServer = false, cwd = '' } = {},
) {
  // Most commands end before optimized code has paid for its compilation.
  const preload = ['--no-opt', '--import', path.join(harness, 'preload.mjs')]
  const child = spawn(process.execPath, [...preload, file, ...parameters], {
    cwd: path.join(work, cwd),
    env: { ...env, ...added },
    timeout: isServer ? undefined : MAX_RUN_MS,
    killSignal: 'SIGKILL',
  })
  // This process is their registry and their cluster, so it must not wait for a core behind them.
  if (child.pid) os.setPriority(child.pid, Math.min(os.getPriority() + 5, 19))
  children.add(child)
  const running = { child, out: '', err: '' }
  child.stdout.setEncoding('utf8').on('data', (text) => (running.out += text))
  child.stderr.setEncoding('utf8').on('data', (text) => (running.err += text))
  // A command may end without reading its input.
  child.stdin.on('error', () => undefined)
  if (input !== null) child.stdin.end(input)
  running.ended = new Promise((resolve) =>
    child.once('close', (code, signal) => {
      children.delete(child)
      resolve({ code: code ?? signal, out: running.out, err: running.err })
    }),
  )
  return running
}

export function writeFiles(files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(work, name)), { recursive: true })
    writeFileSync(path.join(work, name), text)
  }
}

export const node = (file, parameters, options) => start(file, parameters, options).ended
export const countersign = (parameters, options) => node(program, parameters, options)

/** Throws unless the command exits with 0. It prints its notes first, and the reason last. */
export async function run(line, options) {
  const answer = await countersign(words(line), options)
  if (answer.code === 0) return answer
  throw new Error(`${line} exits with ${answer.code}: ${(answer.err || answer.out).slice(-200)}`)
}

export function parseLog(out) {
  const lines = out.split('\n').slice(0, -1)
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line))
}

/** The first line of a running command's log with this `event`. Throws if the command ends first. */
export async function waitForEvent(running, name) {
  const find = () => parseLog(running.out).find(({ event }) => event === name)
  await Promise.race([
    running.ended,
    new Promise((resolve) => {
      if (find()) resolve()
      running.child.stdout.on('data', () => find() && resolve())
    }),
  ])
  if (!find()) throw new Error(`it logs no event "${name}": ${running.err}`)
  return find()
}

/** Runs commands in one process. If that process ends early, the later answers are missing. */
export async function runMany(runs, options) {
  const folder = mkdtempSync(path.join(scratch, 'runs-'))
  const [list, answers] = ['runs', 'answers'].map((name) => path.join(folder, name))
  writeFileSync(list, JSON.stringify(runs))
  writeFileSync(answers, '')
  await node(path.join(harness, 'many.mjs'), [program, list, answers], options)
  return parseLog(read(answers))
}

/** Sends calls to built functions. Returns each answer with its log, and the connections they made. */
export async function callFunctions(build, calls, added = {}) {
  const folder = mkdtempSync(path.join(scratch, 'calls-'))
  const [list, answers, connections] = ['calls', 'answers', 'connections'].map((name) =>
    path.join(folder, name),
  )
  writeFileSync(list, JSON.stringify(calls))
  writeFileSync(connections, '')
  const { out, err } = await node(path.join(harness, 'functions.mjs'), [build, list, answers], {
    env: { COMPAT_CALLS: connections, ...added },
  })
  if (!existsSync(answers)) throw new Error(`the functions do not start: ${err || out}`)
  const logs = out
    .split(/^@\d+\n/m)
    .slice(1)
    .map(parseLog)
  return {
    answers: JSON.parse(read(answers)).map((answer, index) => ({
      ...answer,
      review: parseIfJson(answer.body),
      log: logs[index] ?? [],
    })),
    connections: read(connections).split('\n').filter(Boolean),
  }
}

export function parseIfJson(text) {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
