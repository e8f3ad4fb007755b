import path from 'node:path'
import { readPolicySettings } from '#cli/config/files.ts'
import { fileNote, leftOutNotes } from '#cli/config/left-out.ts'
import { AdmissionError } from '#shared/errors.ts'
import { readTest } from '../test/document.ts'
import {
  inOrder,
  type LintDiagnostic,
  type LintResult,
  lintConfig,
  lintFiles,
  lintReferences,
  toDiagnostic,
} from './diagnostics.ts'
import { isBelow, sortOut } from './sort-out.ts'

const OUTSIDE = "is not deployed: it is outside the config's policy folder"

/**
 * Lints everything in the paths: a config with its policies, tests, and standalone policies. A
 * config in the paths takes precedence over one that was found by searching. Throws
 * `CONFIG_INVALID` or `POLICY_INVALID` if the input cannot be read at all.
 */
export async function lintPaths(
  paths: readonly string[],
  named: string | undefined,
  isNearest: boolean,
): Promise<LintResult> {
  if (paths.length === 0) return lintFiles(paths, named)
  const settings = named === undefined ? undefined : await readPolicySettings(named)
  const { configs, tests, policies, outside, unread } = await sortOut(paths, settings?.policies)
  const results: LintResult[] = []
  for (const config of configs) results.push(await lintFiles([], config))
  // Tests and drafts may reuse the name of a policy, so they are not loaded with the deployed ones.
  const own = configs.length === 1 ? configs[0] : undefined
  const config = isNearest ? (own ?? named) : (named ?? own)
  for (const group of [...byTest(policies, tests), ...outside.map((file) => [file])]) {
    results.push(await lintFiles(group, config))
  }
  const notes = [...outside.map((file) => fileNote(file, OUTSIDE)), ...(await leftOutNotes(unread))]
  const files = new Map(
    results.flatMap((each) => each.files).map((each) => [path.resolve(each.file), each]),
  )
  const diagnostics = [
    // The config is checked even if the paths contain no policies.
    ...(results.length === 0 && named !== undefined ? (await lintConfig(named)).diagnostics : []),
    ...results.flatMap((each) => each.diagnostics),
    ...notes.map((note): LintDiagnostic => ({ severity: 'warning', ...note })),
  ]
  // A config that the user names may be needed only for its keys.
  const isWhole = settings !== undefined && paths.some((each) => isSame(each, settings.policies))
  if (named !== undefined && configs.length === 0 && (isNearest || isWhole)) {
    diagnostics.push(...(await lintReferences(named)))
  }
  for (const test of tests) diagnostics.push(...(await testDiagnostics(test)))
  return {
    files: [...files.values()],
    policies: new Set(results.flatMap((each) => [...each.policies])),
    diagnostics: inOrder(diagnostics),
    placeholders: results.flatMap((each) => each.placeholders),
  }
}

function isSame(a: string, b: string): boolean {
  return path.relative(a, b) === ''
}

/** Groups the files by the test whose folder they are in. All other files form one group. */
function byTest(files: readonly string[], tests: readonly string[]): string[][] {
  const deepestFirst = tests.map((test) => path.dirname(test)).sort((a, b) => b.length - a.length)
  const groups = new Map<string | undefined, string[]>()
  for (const file of files) {
    const folder = deepestFirst.find((each) => isBelow(file, each))
    groups.set(folder, [...(groups.get(folder) ?? []), file])
  }
  return [...groups.values()]
}

async function testDiagnostics(file: string): Promise<LintDiagnostic[]> {
  try {
    await readTest(file)
    return []
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const { errors, message } = thrown
    return (errors.length > 0 ? errors : [{ path: file, message }]).map((error) =>
      toDiagnostic(error, 'error', 'CONFIG_INVALID'),
    )
  }
}
