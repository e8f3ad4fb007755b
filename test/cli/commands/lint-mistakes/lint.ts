import { expect } from 'vitest'
import type { LintDiagnostic } from '#cli/commands/lint/diagnostics.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { load } from '#test/shared/policy/documents.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { saved } from '../saved-project.ts'

/** Lints documents without a config, and returns the warnings that loading does not give, as `field: message`. */
export async function listWarnings(...documents: object[]): Promise<string[]> {
  const { run } = await saved({ 'a.yaml': yamlOf(...documents) })
  const { code, out, err } = await run('lint @/a.yaml -o json')
  expect(code, out + err).toBe(0)
  const { options } = await loadTrust([], '', Date.now())
  const { warnings } = await load(documents, { ...options, exceptions: ANY_REACH, now: Date.now() })
  const findings: LintDiagnostic[] = JSON.parse(out).findings
  return findings
    .filter(({ message }) => warnings.every((each) => each.message !== message))
    .map(({ path, message }) => `${path}: ${message}`)
}
