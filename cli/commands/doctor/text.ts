import type { Io } from '#cli/common/io.ts'
import type { Diagnosis, DiagnosisStatus } from './types.ts'

const MARKS: Readonly<Record<DiagnosisStatus, string>> = {
  ok: 'ok',
  warn: 'warn',
  fail: 'FAIL',
  skip: 'skip',
}

const NAME_CHARS = 8

export function doctorText(io: Io, cluster: string, diagnoses: readonly Diagnosis[]): string {
  const { green, yellow, red, dim, bold } = io.colors
  const paint = { ok: green, warn: yellow, fail: red, skip: dim }
  const wide = Math.max(NAME_CHARS, ...diagnoses.map(({ check }) => check.length))
  const lines = diagnoses.flatMap(({ check, status, found, fix }) => [
    `${paint[status](MARKS[status].padEnd(4))}  ${check.padEnd(wide)}  ${found}`,
    ...(fix === undefined ? [] : [`${' '.repeat(wide + 8)}${dim('→')} ${fix}`]),
  ])
  return `${lines.join('\n')}\n${bold(verdict(cluster, diagnoses))}\n`
}

function verdict(cluster: string, diagnoses: readonly Diagnosis[]): string {
  const count = (status: DiagnosisStatus) =>
    diagnoses.filter((each) => each.status === status).length
  const [failed, warned] = [count('fail'), count('warn')]
  if (failed > 0) return `${cluster}: ${failed} of ${diagnoses.length} checks failed`
  return warned > 0
    ? `${cluster}: no checks failed, ${warned} ${warned === 1 ? 'warning' : 'warnings'}`
    : `${cluster}: all checks passed`
}
