import { packageVersion } from '#cli/common/package.ts'
import { sarifMessage } from '#shared/reports/escape.ts'
import { fileUri } from '#shared/scan/reports/common/urls.ts'
import type { Diagnostic } from './diagnostics.ts'

/** The diagnostics as SARIF 2.1.0, which code hosts show inline. */
export function toSarif(diagnostics: readonly Diagnostic[]): object {
  const rules = [...new Set(diagnostics.map(({ code }) => code))].sort()
  return {
    $schema: 'https://json.schemastore.org/sarif-2.1.0.json',
    version: '2.1.0',
    runs: [
      {
        tool: {
          driver: {
            name: 'countersign lint',
            version: packageVersion(),
            rules: rules.map((id) => ({ id })),
          },
        },
        results: diagnostics.map(({ code, severity, file, line, column, path, message }) => ({
          ruleId: code,
          level: severity,
          message: sarifMessage(path === '' ? message : `${path}: ${message}`),
          locations: [
            {
              physicalLocation: {
                artifactLocation: { uri: fileUri(file) },
                ...(line > 0 && { region: { startLine: line, startColumn: column } }),
              },
            },
          ],
        })),
      },
    ],
  }
}
