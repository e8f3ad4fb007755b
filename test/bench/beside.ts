import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { type ColdStart, coldRun } from '#cli/commands/build/cold-start.ts'
import { readPatch } from '#cli/commands/build/first-answer.ts'
import { createReference, type Reference } from '#cli/commands/build/reference.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { median } from './measure.ts'
import { measureLargeScan } from './scan.ts'

const run = promisify(execFile)

/** How much slower than the other checkout this one may be. */
const TARGETS = { warmCpuRatio: 1.15, firstAnswerRatio: 1.25, scanCpuRatio: 1.4 }
const WARM_ROUNDS = 5
const COLD_ROUNDS = 15

/** Sends one Pod through both handlers until the JIT has settled, and prints microseconds of CPU for each further one. */
const WARM_SCRIPT = `
const phases = await Promise.all(JSON.parse(process.argv[1]).map(async ({ url, event }) =>
  ({ handler: (await import(url)).handler, event })))
const admit = async (count) => {
  for (let i = 0; i < count; i++) for (const { handler, event } of phases) {
    const { body } = await handler(event, {})
    if (!body.includes('"allowed":true')) throw new Error(body)
  }
}
await admit(3000)
const before = process.cpuUsage()
await admit(3000)
const { user, system } = process.cpuUsage(before)
process.stdout.write(String((user + system) / 3000), () => process.exit())
`

interface Functions {
  mutate: ColdStart
  validate(): Promise<ColdStart>
}

/**
 * `npm run bench -- --beside CHECKOUT`: measures this checkout and another built one in turns, on the
 * same project. Returns the exit code: 1 when a target is missed, 2 if the other is not built.
 */
export async function benchBeside(checkout: string | undefined): Promise<number> {
  const programs = ['.', checkout ?? ''].map((each) =>
    path.resolve(each, 'dist/cli/countersign.mjs'),
  )
  if (checkout === undefined || !programs.every(existsSync)) {
    console.error('--beside needs the folder of a checkout in which `npm run setup` has run')
    return 2
  }
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-beside-'))
  const registry = await startRegistry()
  try {
    const reference = await createReference(registry)
    const built: Functions[] = []
    for (const [index, program] of programs.entries()) {
      built.push(await buildReference(program, reference, path.join(folder, `${index}`)))
    }
    console.log(`\nThis checkout beside ${checkout}, medians of alternating runs`)
    const met = [
      checkRatio(
        'warm admission, µs of CPU',
        await inTurns(built, WARM_ROUNDS, measureWarm),
        TARGETS.warmCpuRatio,
      ),
      ...(await checkFirstAnswers(built)),
      checkRatio('large scan, s of CPU', measureLargeScan(programs), TARGETS.scanCpuRatio),
    ]
    return met.every(Boolean) ? 0 : 1
  } finally {
    await registry.close()
    await rm(folder, { recursive: true })
  }
}

async function buildReference(
  program: string,
  { project, env, pod, review }: Reference,
  cwd: string,
): Promise<Functions> {
  await mkdir(path.join(cwd, 'policies'), { recursive: true })
  const config = { ...project.config, policies: 'policies' }
  await writeFile(path.join(cwd, 'countersign.yaml'), JSON.stringify(config))
  for (const { name, text } of project.files) {
    await writeFile(path.join(cwd, 'policies', path.basename(name)), text)
  }
  await run(process.execPath, [program, 'build', '--out', 'dist'], { cwd })
  const start = (phase: string) => ({
    entry: path.join(cwd, 'dist/lambda', phase, 'index.mjs'),
    env,
  })
  const mutate = { ...start('mutate'), event: review('mutate', pod) }
  return {
    mutate,
    // A seal lasts two minutes, so each measurement gets a new one.
    async validate() {
      const sealed = applyPatch(pod, readPatch((await coldRun(mutate)).result))
      return { ...start('validate'), event: review('validate', sealed) }
    },
  }
}

async function measureWarm({ mutate, validate }: Functions): Promise<number> {
  const phases = [mutate, await validate()].map(({ entry, event }) => ({
    url: pathToFileURL(entry).href,
    event,
  }))
  const args = ['--input-type=module', '-e', WARM_SCRIPT, JSON.stringify(phases)]
  const env = { AWS_LAMBDA_RUNTIME_API: 'none', ...mutate.env }
  // The handlers log a line for each review.
  const { stdout } = await run(process.execPath, args, { env, maxBuffer: 2 ** 28 })
  return Number(stdout.slice(stdout.lastIndexOf('\n') + 1))
}

async function checkFirstAnswers(built: readonly Functions[]): Promise<boolean[]> {
  const met: boolean[] = []
  for (const phase of ['mutate', 'validate'] as const) {
    const figures = await inTurns(
      built,
      COLD_ROUNDS,
      async ({ mutate, validate }) =>
        (await coldRun(phase === 'mutate' ? mutate : await validate())).ms,
    )
    met.push(checkRatio(`first answer of ${phase}, ms`, figures, TARGETS.firstAnswerRatio))
  }
  return met
}

/** Measures each in turn, so that the machine's load weighs on all alike, and gives their medians. */
async function inTurns<T>(
  all: readonly T[],
  rounds: number,
  measure: (each: T) => Promise<number>,
): Promise<number[]> {
  const samples = all.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    for (const [index, each] of all.entries()) samples[index]?.push(await measure(each))
  }
  return samples.map(median)
}

function checkRatio(name: string, figures: readonly number[], limit: number): boolean {
  const [ours = 0, theirs = 0] = figures
  const ratio = ours / theirs
  const isMet = ratio > 0 && ratio <= limit
  const both = figures.map((each) => each.toFixed(1)).join(' against ')
  const verdict = `×${ratio.toFixed(2)}, at most ${limit}, ${isMet ? 'met' : 'MISSED'}`
  console.log(`  ${name.padEnd(32)} ${both}: ${verdict}`)
  return isMet
}
