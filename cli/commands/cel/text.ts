import type { Io } from '#cli/common/io.ts'
import { formatIssues } from '#shared/cel/compile/compile.ts'
import { valueText } from '#shared/cel/library/value-text.ts'
import type { Issue } from '#shared/cel/types.ts'
import type { CelAnswer } from './session.ts'

/** Formats a result for `--output text`: the value or the errors, then type and cost. */
export function answerText(io: Io, expression: string, answer: CelAnswer): string {
  const { record, variables } = answer
  const lines = variables.flatMap(({ name, source, error, issues }) => [
    io.colors.bold(`variables.${name}`),
    describeFailingField(io, source, error, issues),
  ])
  lines.push(resultText(io, expression, answer))
  const facts = [
    record.type,
    record.cost === undefined ? undefined : `cost ${record.cost}`,
    record.varCost === undefined ? undefined : `variables ${record.varCost}`,
  ].filter((fact) => fact !== undefined)
  if (facts.length > 0) lines.push(io.colors.dim(facts.join(', ')))
  return `${lines.join('\n')}\n`
}

function resultText(io: Io, expression: string, { record, issues, variables }: CelAnswer): string {
  if (record.value !== undefined) return io.colors.bold(valueText(record.value))
  // The variable's own errors are already printed above.
  const named = variables.some(({ error }) => record.error?.endsWith(error))
  const error = named ? 'a variable it uses cannot be compiled' : (record.error ?? '')
  return describeFailingField(io, expression, error, issues)
}

function describeFailingField(
  io: Io,
  source: string,
  error: string,
  issues: readonly Issue[],
): string {
  const { red } = io.colors
  if (issues.length === 0) return `${red('error:')} ${error}`
  return formatIssues(source, issues).replaceAll(/^ERROR:/gm, red('ERROR:'))
}
