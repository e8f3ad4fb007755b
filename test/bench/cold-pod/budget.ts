import { Workspace } from '#test/cluster/parts/workspace.ts'
import { buildProject } from '../aws-project/project.ts'
import { startAwsServices } from '../aws-project/services.ts'
import { median } from '../measure.ts'
import { CLI, nodeProgram } from '../peers/programs.ts'
import { admitCold, createEvent, findPath, type Webhooks } from './admit.ts'
import { type CpuTimes, invokeCold, sumCpu } from './instance.ts'

/** The CPU that a cold Pod is to take, as a multiple of that of two empty handlers. */
const TARGET_RATIO = 5.7
/** The same code takes from 5.7 to 7 times, depending on the processor. The budget adds a tenth for noise. */
const MAX_RATIO = 7.7

const ROUNDS = 21
/** Rounds are added up to this count while the ratio is over budget. */
const MAX_ROUNDS = 61

interface Round {
  mutate: CpuTimes
  validate: CpuTimes
  emptyMs: number
}

/**
 * Prints the CPU of the first admission of the project that `init --target terraform` writes, with
 * its keys in KMS and its image in ECR. Returns true if that is within the budget.
 */
export async function printColdPod(): Promise<boolean> {
  // The official build. That of conda-forge compiles Node's own modules at every start.
  const { file: node, version } = await nodeProgram('24')
  const workspace = new Workspace()
  try {
    const { env, push } = await startAwsServices(workspace)
    const project = await buildProject(workspace, CLI, 'project')
    const configurations = await project.generateWebhooks()
    const describe = (phase: keyof Webhooks) => ({
      node,
      env,
      entry: project.findEntry(phase),
      path: findPath(configurations, phase),
    })
    const webhooks = { mutate: describe('mutate'), validate: describe('validate') }
    const entry = workspace.write('empty.mjs', 'export const handler = async () => ({})')
    const runEmpty = async () =>
      sumCpu((await invokeCold({ node, env, entry }, createEvent('/', {}))).cpu)
    const { tag } = await push({ isSigned: true })
    const rounds: Round[] = []
    while (rounds.length < (getRatio(rounds) > MAX_RATIO ? MAX_ROUNDS : ROUNDS)) {
      const before = await runEmpty()
      rounds.push({ ...(await admitCold(webhooks, tag)), emptyMs: before + (await runEmpty()) })
    }
    return printRounds(rounds, version)
  } finally {
    await workspace.close()
  }
}

function printRounds(rounds: readonly Round[], version: string): boolean {
  console.log(
    `\nA cold Pod with KMS and ECR on Node ${version}, ms of CPU, medians of ${rounds.length} runs`,
  )
  for (const phase of ['mutate', 'validate'] as const) {
    const format = (part: keyof CpuTimes) =>
      median(rounds.map((each) => each[phase][part])).toFixed(0)
    console.log(
      `  ${phase.padEnd(10)} Node's boot ${format('boot')}, init ${format('init')}, first review ${format('review')}`,
    )
  }
  const ratio = getRatio(rounds)
  const emptyMs = median(rounds.map((each) => each.emptyMs)).toFixed(0)
  console.log(`  ${ratio.toFixed(2)} times two empty handlers, which take ${emptyMs} ms`)
  const isWithinBudget = ratio > 0 && ratio <= MAX_RATIO
  console.log(`  target ${TARGET_RATIO}: ${ratio <= TARGET_RATIO ? 'met' : 'missed'}`)
  console.log(`  budget ${MAX_RATIO}: ${isWithinBudget ? 'met' : 'MISSED'}`)
  return isWithinBudget
}

function getRatio(rounds: readonly Round[]): number {
  return median(rounds.map((each) => (sumCpu(each.mutate) + sumCpu(each.validate)) / each.emptyMs))
}
