import { groupsOf } from '#shared/tools/grouped.ts'
import { withLineEnds } from '#shared/tools/reports/chunks.ts'
import { type JunitCase, type JunitResult, writeJunit } from '#shared/tools/reports/junit.ts'
import { getMessage } from './documents.ts'
import type { Result } from './fold.ts'
import { formatReasons } from './reasons.ts'
import { formatResource } from './text.ts'

/**
 * JUnit XML: a suite per policy and cluster, a case per resource. Warnings are failures too,
 * distinguished by their `type`.
 */
export function renderJunit(results: readonly Result[]): Iterable<string> {
  const suites = groupsOf(results, getSuiteName).map((group) => ({
    name: getSuiteName(group[0]),
    cases: () => group.map(getCase),
  }))
  return withLineEnds(writeJunit({ name: 'countersign', suites }))
}

function getSuiteName({ cluster, policy }: Result): string {
  return `${cluster}/${policy}`
}

function getCase(result: Result): JunitCase {
  return {
    classname: result.policy,
    name: formatResource(result),
    attributes: { time: Math.max(0, result.ms) / 1000, timestamp: result.time },
    result: getResult(result),
  }
}

function getResult(result: Result): JunitResult | undefined {
  const { status, action, images } = result
  if (status === 'pass') return undefined
  const message = getMessage(result)
  if (status === 'skip') return { element: 'skipped', message }
  const details = [...images.map(({ image }) => image), ...formatReasons(result)]
  return { element: status === 'error' ? 'error' : 'failure', type: action, message, details }
}
