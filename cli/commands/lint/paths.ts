import { stat } from 'node:fs/promises'
import path from 'node:path'
import { readTests } from '#cli/common/test-file.ts'
import { readPolicySettings } from '#cli/config/files.ts'
import { fileNote, POLICY_NAME, warnAboutSkippedFiles } from '#cli/config/left-out.ts'
import { isWithin } from '#cli/files/paths.ts'
import { readText, type TextFile } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { isToolFile } from '#cli/files/tool-files.ts'
import { listFiles } from '#cli/files/walk.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { isTypo, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import { readDocuments } from '#shared/policy/document/read.ts'
import { own } from '#shared/policy/document/shape.ts'
import {
  inOrder,
  type LintDiagnostic,
  type LintResult,
  lintConfig,
  lintFiles,
  lintReferences,
  toDiagnostic,
} from './diagnostics.ts'
import { examineWalked, type WalkedFolder } from './folders.ts'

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
  const { configs, tests, folders, unread, ...sorted } = await classifyPaths(
    paths,
    settings?.policies,
  )
  const results: LintResult[] = []
  for (const config of configs) results.push(await lintFiles([], config))
  // Tests and drafts may reuse the name of a policy, so they are not loaded with the deployed ones.
  const own = configs.length === 1 ? configs[0] : undefined
  const config = isNearest ? (own ?? named) : (named ?? own)
  const walked = await Promise.all(folders.map(examineWalked))
  // Chainsaw's tests and assertions look like policies.
  const isLinted = (file: string) => !walked.some(({ dropped }) => dropped.has(path.resolve(file)))
  const outside = sorted.outside.filter(isLinted)
  for (const group of [...byTest(sorted.policies, tests), ...outside.map((file) => [file])]) {
    results.push(await lintFiles(group, config, walked))
  }
  const notes = [
    ...outside.map((file) => fileNote(file, OUTSIDE)),
    ...(await warnAboutSkippedFiles(unread)),
  ]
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
    notes: dropRepeated(results.flatMap((each) => each.notes)),
    kyvernoNotes: dropRepeated(results.flatMap((each) => each.kyvernoNotes)),
    namesManual: results.some((each) => each.namesManual),
  }
}

/** Each group of a folder's files repeats the notes about that folder. */
function dropRepeated(notes: LintResult['notes']): LintResult['notes'] {
  return [...new Map(notes.map((each) => [JSON.stringify(each), each])).values()]
}

function isSame(a: string, b: string): boolean {
  return path.relative(a, b) === ''
}

/** Groups the files by the test whose folder they are in. All other files form one group. */
function byTest(files: readonly string[], tests: readonly string[]): string[][] {
  const deepestFirst = tests.map((test) => path.dirname(test)).sort((a, b) => b.length - a.length)
  const groups = Map.groupBy(files, (file) => deepestFirst.find((each) => isBelow(file, each)))
  return [...groups.values()]
}

async function testDiagnostics(file: string): Promise<LintDiagnostic[]> {
  try {
    await readTests(file)
    return []
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const { errors, message } = thrown
    return (errors.length > 0 ? errors : [{ path: file, message }]).map((error) =>
      toDiagnostic(error, 'error', 'CONFIG_INVALID'),
    )
  }
}

/** The files in the paths given to `lint`, by role. */
interface SortedPaths {
  /** Each config is linted together with its policy folder. */
  configs: string[]
  tests: string[]
  /** Files and folders to be read as policies. */
  policies: string[]
  /** Policies in a project that are in neither its policy folder nor a test. */
  outside: string[]
  /** Files that are skipped because of their names. */
  unread: string[]
  /** The folders that `policies` and `outside` were found in, without the configs' own. */
  folders: WalkedFolder[]
}

type Role = 'config' | 'test' | 'tool' | 'policy' | 'other'

const CONFIG_NAME = /^countersign\.ya?ml$/i
/** One of these keys is not enough to identify a config: a test has `policies` too. */
const CONFIG_KEY = /^(policies|endpoint|outcomes|clusters):/gm
const TEST_NAME = /^kyverno-test\.ya?ml$/i
/** Installed packages and the working folders of tools. Hidden folders may be those of a mounted volume. */
const TOOL_FOLDER = /^(node_modules|cdk\.out|\.(git|github|serverless|wrangler|countersign))$/
const KIND = /\bkind["']?\s*:\s*["']?(\w+)/g

/**
 * Separates a project's config, tests and other files from its policies. Everything in `policyFolder`
 * is read as `build` reads it. Throws `POLICY_INVALID` for an unreadable folder.
 */
async function classifyPaths(
  paths: readonly string[],
  policyFolder: string | undefined,
): Promise<SortedPaths> {
  const sorted: SortedPaths = {
    configs: [],
    tests: [],
    policies: [],
    outside: [],
    unread: [],
    folders: [],
  }
  for (const each of paths) {
    const found = await stat(each).catch(() => undefined)
    if (found === undefined || (policyFolder !== undefined && isBelow(each, policyFolder))) {
      sorted.policies.push(each)
    } else if (found.isDirectory()) await sortFolder(each, sorted)
    else {
      const role = detectRole(each, path.basename(each), await readTextOrEmpty(each))
      sorted[role === 'config' ? 'configs' : role === 'test' ? 'tests' : 'policies'].push(each)
    }
  }
  return sorted
}

async function sortFolder(folder: string, into: SortedPaths): Promise<void> {
  const all = listFiles(folder, {
    skips: ({ name }) => TOOL_FOLDER.test(name),
    links: 'skip loops',
    code: 'POLICY_INVALID',
  })
  const roles = new Map<string, Role>()
  const files: TextFile[] = []
  for (const file of all.filter((each) => POLICY_NAME.test(each))) {
    const text = await readTextOrEmpty(file)
    roles.set(file, detectRole(file, path.relative(folder, file).replaceAll(path.sep, '/'), text))
    files.push({ file, text })
  }
  const having = (role: Role) => [...roles.keys()].filter((file) => roles.get(file) === role)
  const [configs, tests] = [having('config'), having('test')]
  const deployed = await Promise.all(configs.map(getPolicyFolder))
  const named = await Promise.all(tests.map(namedBy))
  const tested = named.flatMap((each) => each.all)
  const underTest = named.flatMap((each) => each.policies)
  const projects = configs.map((config) => path.dirname(config))
  into.configs.push(...configs)
  into.tests.push(...tests)
  const found = { policies: [] as string[], outside: [] as string[] }
  for (const file of all) {
    const isIn = (folders: readonly string[]) => folders.some((each) => isBelow(file, each))
    const role = roles.get(file)
    if (isIn(deployed)) continue
    if (role === undefined) into.unread.push(file)
    else if (role === 'policy')
      found[isIn(projects) && !isIn(tested) ? 'outside' : 'policies'].push(file)
    else if (role === 'other' && (isIn(underTest) || !isIn([...projects, ...tested])))
      found.policies.push(file)
  }
  if (found.policies.length + found.outside.length === 0) return
  const isLoose = (file: string) => !deployed.some((each) => isBelow(file, each))
  into.folders.push({
    folder,
    files: files.filter(({ file }) => isLoose(file)),
    others: all.filter((file) => !roles.has(file) && isLoose(file)),
    isProject: configs.length > 0,
  })
  into.policies.push(...found.policies)
  into.outside.push(...found.outside)
}

function detectRole(file: string, name: string, text: string): Role {
  // Names are only hints: a policy may be called anything.
  if (holdsPolicy(text)) return 'policy'
  if (TEST_NAME.test(path.basename(file))) return 'test'
  if (/^kind:\s*Test\s*$/m.test(text) && text.includes('cli.kyverno.io/')) return 'test'
  if (isConfig(path.basename(file), text)) return 'config'
  return isToolFile(name, text) ? 'tool' : 'other'
}

/**
 * Matches the text, so that a policy with a syntax error is found too. Tests and reports also
 * mention the kind, but indented.
 */
function holdsPolicy(text: string): boolean {
  const hasGroup = /apiVersion["']?\s*:\s*["']?policies\.kyverno\.io/.test(text)
  return [...text.matchAll(KIND)].some(
    ({ 1: kind = '', index }) =>
      (hasGroup || (text[index - 1] ?? '\n') === '\n') &&
      isTypo(kind, hasGroup ? POLICY_GROUP : undefined),
  )
}

function isConfig(name: string, text: string): boolean {
  if (/^["']?apiVersion\b/m.test(text)) return false
  return CONFIG_NAME.test(name) || (text.match(CONFIG_KEY) ?? []).length > 1
}

/** An invalid config defaults to `policies/`, so that those files are not reported as outside. */
async function getPolicyFolder(config: string): Promise<string> {
  return (await readPolicySettings(config))?.policies ?? path.join(path.dirname(config), 'policies')
}

/** Returns the policy paths of a test, and all its paths: its folder and those in any field. */
async function namedBy(test: string): Promise<{ policies: string[]; all: string[] }> {
  const value = readDocuments(await readTextOrEmpty(test)).documents[0]?.value
  const fields = isRecord(value) ? value : {}
  const paths = (names: readonly unknown[]) =>
    names
      .flat()
      .filter((name) => typeof name === 'string')
      .map((name) => resolveFrom(path.dirname(test), name))
  return {
    policies: paths([own(fields, 'policies'), own(fields, 'exceptions')]),
    all: paths(['.', ...Object.values(fields)]),
  }
}

/** Empty for a file that cannot be read, which is reported if it turns out to be needed. */
async function readTextOrEmpty(file: string): Promise<string> {
  const isFile = (await stat(file).catch(() => undefined))?.isFile()
  const read = isFile ? await readText(file, 'POLICY_INVALID').catch(() => undefined) : undefined
  return read?.text ?? ''
}

/** True for the folder itself too. */
function isBelow(file: string, folder: string): boolean {
  return isWithin(path.resolve(file), path.resolve(folder))
}
