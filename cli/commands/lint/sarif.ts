import { packageVersion } from '#cli/common/package.ts'
import { withLineEnds } from '#shared/reports/chunks.ts'
import { fileLocation, sarifMessage, writeSarif } from '#shared/reports/sarif.ts'
import type { LintDiagnostic } from './diagnostics.ts'

/** The diagnostics as SARIF 2.1.0, which code hosts show inline. */
export function toSarif(diagnostics: readonly LintDiagnostic[]): string {
  const tool = { name: 'countersign lint', version: packageVersion() }
  const rules = [...new Set(diagnostics.map(({ code }) => code))].sort().map((id) => ({ id }))
  const results = diagnostics.map(({ code, severity, file, line, column, path, message }) => ({
    ruleId: code,
    level: severity,
    message: sarifMessage(path === '' ? message : `${path}: ${message}`),
    locations: [fileLocation({ file, line, column })],
  }))
  return [...withLineEnds(writeSarif({ tool, rules, results }))].join('')
}
