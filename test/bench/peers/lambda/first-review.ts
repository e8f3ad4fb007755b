import { readPatch } from '#cli/commands/build/first-answer.ts'
import type { HttpResult } from '#functions/runtimes/lambda/handler.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { JsonObject } from '#shared/json.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import type { AwsServices } from '../../aws-project/services.ts'
import { createEvent, createPod } from '../../cold-pod/admit.ts'
import { median } from '../../measure.ts'
import { readCpuMs } from '../proc.ts'
import { createClock } from './clock.ts'
import type { Callable, Entrant } from './functions.ts'
import { IDLE_MS, toProvisioned } from './idle.ts'
import { printLine } from './report.ts'

const ROUNDS = 7

/**
 * Prints the CPU and the requests of a provisioned instance's first review. Unlike the times of the
 * rows, they do not depend on how many instances share this machine's cores.
 */
export async function printFirstReviews(
  { aws }: { aws: AwsServices },
  entrants: readonly Entrant[],
): Promise<void> {
  console.log('\nThe first review of a provisioned instance, an hour after its init')
  printLine('', 'CPU ms', ['requests', 'in a row'])
  for (const { name, lambda } of entrants)
    if (lambda !== undefined) await printFirstReview(aws, name, lambda.callables)
}

export async function printFirstReview(
  aws: AwsServices,
  name: string,
  callables: Readonly<Record<string, Callable>>,
): Promise<void> {
  const measured = new Map<string, Awaited<ReturnType<typeof review>>[]>()
  for (let round = 0; round < ROUNDS; round++) {
    let pod = createPod((await aws.push({ isSigned: true })).tag)
    for (const [phase, callable] of Object.entries(callables)) {
      const own = await review(aws, callable, pod)
      measured.set(phase, [...(measured.get(phase) ?? []), own])
      if (phase === 'mutate') pod = applyPatch(pod, readPatch(own.result))
    }
  }
  for (const [phase, all] of measured) {
    const format = (key: 'cpuMs' | 'requests' | 'inARow') =>
      median(all.map((each) => each[key])).toFixed(0)
    printLine(phase.padEnd(30) + name, format('cpuMs'), [format('requests'), format('inARow')])
  }
}

async function review(aws: AwsServices, { built, path }: Callable, pod: JsonObject) {
  const clock = createClock(toProvisioned(built))
  const instance = await startLambda(clock.options)
  try {
    await instance.initialize()
    clock.setAhead(IDLE_MS)
    aws.server.closeAllConnections()
    const before = readCpuMs(instance.getPid()!)
    let result: HttpResult | undefined
    const counts = await aws.countInARow(async () => {
      const outcome = await instance.invoke(createEvent(path, pod))
      if (outcome.status === 'result') result = outcome.result
    })
    const { response } = JSON.parse(result?.body ?? '{}')
    if (result === undefined || !response?.allowed || response.warnings)
      throw new Error(`The Pod was not admitted: ${result?.body}`)
    return { ...counts, result, cpuMs: readCpuMs(instance.getPid()!) - before }
  } finally {
    await instance.close()
  }
}
