import { kubernetesLibrary } from '../../../cel/library/extended.ts'
import { compileRegex } from '../../../cel/regex/engine.ts'
import { createReleasePlanner } from '../../../cel/release/plan.ts'
import type { Program, RunResult } from '../../../cel/run/program.ts'
import type { ChainContext } from '../context.ts'
import { getNewestMinor, NEWEST_MINOR, STATE_VERSION } from '../versions.ts'
import type { AdmissionExpression } from './compile.ts'
import { StrictEqualityPlanner } from './strict-equality.ts'

const planStrictly = createReleasePlanner(
  NEWEST_MINOR,
  { implementations: kubernetesLibrary, regex: { compile: compileRegex } },
  StrictEqualityPlanner,
)
const strictPrograms = new WeakMap<Program, Program>()

function getStrictProgram(program: Program): Program {
  const known = strictPrograms.get(program)
  if (known !== undefined) return known
  const planned = planStrictly(program.checked)
  const strict = planned.ok ? planned.program : program
  strictPrograms.set(program, strict)
  return strict
}

/**
 * Runs an expression's program, and makes the request undecided if it gives a value where the
 * cluster may give an error. The newest version only turns values into errors, so it runs first, and
 * the program itself has to run only after an error.
 */
export function runForVersion<Result extends RunResult>(
  { name }: AdmissionExpression,
  program: Program,
  context: ChainContext,
  run: (program: Program) => Result,
): Result {
  const { cluster } = context
  if (getNewestMinor(cluster) !== NEWEST_MINOR) return run(program)
  const strict = run(getStrictProgram(program))
  if (strict.kind === 'value' || strict.code !== 'evaluation') return strict
  const result = run(program)
  if (result.kind === 'value') {
    const advice = cluster.isVersionAssumed ? `, or ${STATE_VERSION} if it is older` : ''
    context.dependsOnVersion(
      `${name} may fail on Kubernetes 1.${NEWEST_MINOR} (${strict.message}); rewrite the expression${advice}`,
    )
  }
  return result
}
