import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson, stringifyJson } from '#shared/json.ts'
import { findChanges } from '#shared/tools/apiserver/changes.ts'
import type { ObjectChange } from '#shared/tools/apiserver/trace.ts'
import type { SuiteResult } from './cel.ts'
import { expectedOf, observedOf } from './chain-compare.ts'
import { CHAIN_DEVIATIONS } from './chain-deviations.ts'
import { playCase, type Recorded } from './chain-play.ts'

/** Plays the requests that were recorded on an API server with scripted webhooks. */
export async function runChain(casesDir: string): Promise<SuiteResult> {
  const lines = readFileSync(join(casesDir, 'chain/cases.jsonl'), 'utf8').trim().split('\n')
  const failures: SuiteResult['failures'][number][] = []
  const result = { passed: 0, failed: 0, known: 0, skipped: 0, failures }
  for (const line of lines) {
    const recorded: Recorded = parseJson(
      line.replace(/\$repeat\((.),(\d+)\)/g, (_, c, n) => c.repeat(n)),
    )
    const id = `${recorded.area}: ${recorded.name}`
    const differences = await differencesOf(recorded)
    const deviation = CHAIN_DEVIATIONS[id]
    const isExcused = ({ path }: ObjectChange) =>
      deviation?.fields.some((field) => path.startsWith(field))
    const unexcused = differences.filter((each) => !isExcused(each))
    if (unexcused.length > 0) {
      result.failures.push({
        id,
        expected: side(unexcused, 'before'),
        got: side(unexcused, 'after'),
      })
    } else if (deviation === undefined) result.passed++
    else if (differences.length > 0) result.known++
    else result.failures.push({ id, expected: 'its recorded deviation', got: 'no difference' })
  }
  return { ...result, failed: result.failures.length }
}

async function differencesOf(recorded: Recorded) {
  try {
    return findChanges(expectedOf(recorded), observedOf(await playCase(recorded), recorded))
  } catch (thrown) {
    return [{ path: 'error', after: String(thrown) }]
  }
}

function side(differences: ObjectChange[], which: 'before' | 'after'): string {
  const texts = differences.map((each) => `${each.path}=${stringifyJson(each[which] ?? null)}`)
  return texts.join(' ').slice(0, 600)
}
