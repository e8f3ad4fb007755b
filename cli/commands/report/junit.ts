import { groupsOf } from '#shared/grouped.ts'
import { withLineEnds } from '#shared/reports/chunks.ts'
import { type JunitCase, type JunitResult, writeJunit } from '#shared/reports/junit.ts'
import { messageOf } from './documents.ts'
import type { Result } from './fold.ts'
import { reasonLines } from './reasons.ts'
import { resourceText } from './text.ts'

/**
 * JUnit XML: a suite per policy and cluster, a case per resource. Warnings are failures too,
 * distinguished by their `type`.
 */
export function junitLines(results: readonly Result[]): Iterable<string> {
  const suites = groupsOf(results, suiteNameOf).map((group) => ({
    name: suiteNameOf(group[0]),
    cases: () => group.map(caseOf),
  }))
  return withLineEnds(writeJunit({ name: 'countersign', suites }))
}

function suiteNameOf({ cluster, policy }: Result): string {
  return `${cluster}/${policy}`
}

function caseOf(result: Result): JunitCase {
  return {
    classname: result.policy,
    name: resourceText(result),
    attributes: { time: Math.max(0, result.ms) / 1000, timestamp: result.time },
    result: resultOf(result),
  }
}

function resultOf(result: Result): JunitResult | undefined {
  const { status, action, images } = result
  if (status === 'pass') return undefined
  const message = messageOf(result)
  if (status === 'skip') return { element: 'skipped', message }
  const details = [...images.map(({ image }) => image), ...reasonLines(result)]
  return { element: status === 'error' ? 'error' : 'failure', type: action, message, details }
}
