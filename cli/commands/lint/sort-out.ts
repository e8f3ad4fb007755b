import { stat } from 'node:fs/promises'
import path from 'node:path'
import { readPolicySettings } from '#cli/config/files.ts'
import { POLICY_NAME } from '#cli/config/left-out.ts'
import { readText } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { filesBelow } from '#cli/files/walk.ts'
import { isRecord } from '#shared/json.ts'
import { isTypo } from '#shared/policy/document/kinds.ts'
import { readDocuments } from '#shared/policy/document/read.ts'
import { own } from '#shared/policy/document/shape.ts'
import { isToolFile } from '../scan/sources/known.ts'
import { isWithin } from '../scan/sources/paths.ts'

/** The files in the paths given to `lint`, by role. */
export interface SortedPaths {
  /** Each config is linted together with its policy folder. */
  configs: string[]
  tests: string[]
  /** Files and folders to be read as policies. */
  policies: string[]
  /** Policies in a project that are in neither its policy folder nor a test. */
  outside: string[]
  /** Files that are skipped because of their names. */
  unread: string[]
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
 * Separates a project's config, tests and other files from its policies. As in `build`, every file
 * in `policyFolder` is a policy. Throws `POLICY_INVALID` for an unreadable folder.
 */
export async function sortOut(
  paths: readonly string[],
  policyFolder: string | undefined,
): Promise<SortedPaths> {
  const sorted: SortedPaths = { configs: [], tests: [], policies: [], outside: [], unread: [] }
  for (const each of paths) {
    const found = await stat(each).catch(() => undefined)
    if (found === undefined || (policyFolder !== undefined && isBelow(each, policyFolder))) {
      sorted.policies.push(each)
    } else if (found.isDirectory()) await sortFolder(each, sorted)
    else {
      const role = await roleOf(each, path.basename(each))
      sorted[role === 'config' ? 'configs' : role === 'test' ? 'tests' : 'policies'].push(each)
    }
  }
  return sorted
}

async function sortFolder(folder: string, into: SortedPaths): Promise<void> {
  const all = await filesBelow(folder, {
    skips: ({ name }) => TOOL_FOLDER.test(name),
    followsLinks: true,
    code: 'POLICY_INVALID',
  })
  const roles = new Map<string, Role>()
  for (const file of all.filter((each) => POLICY_NAME.test(each))) {
    roles.set(file, await roleOf(file, path.relative(folder, file).replaceAll(path.sep, '/')))
  }
  const having = (role: Role) => [...roles.keys()].filter((file) => roles.get(file) === role)
  const [configs, tests] = [having('config'), having('test')]
  const deployed = await Promise.all(configs.map(policyFolderOf))
  const named = await Promise.all(tests.map(namedBy))
  const tested = named.flatMap((each) => each.all)
  const underTest = named.flatMap((each) => each.policies)
  const projects = configs.map((config) => path.dirname(config))
  into.configs.push(...configs)
  into.tests.push(...tests)
  for (const file of all) {
    const isIn = (folders: readonly string[]) => folders.some((each) => isBelow(file, each))
    const role = roles.get(file)
    if (isIn(deployed)) continue
    if (role === undefined) into.unread.push(file)
    else if (role === 'policy')
      into[isIn(projects) && !isIn(tested) ? 'outside' : 'policies'].push(file)
    else if (role === 'other' && (isIn(underTest) || !isIn([...projects, ...tested])))
      into.policies.push(file)
  }
}

async function roleOf(file: string, name: string): Promise<Role> {
  const text = await textOf(file)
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
      (hasGroup || (text[index - 1] ?? '\n') === '\n') && isTypo(kind, undefined),
  )
}

function isConfig(name: string, text: string): boolean {
  if (/^["']?apiVersion\b/m.test(text)) return false
  return CONFIG_NAME.test(name) || (text.match(CONFIG_KEY) ?? []).length > 1
}

/** An invalid config defaults to `policies/`, so that those files are not reported as outside. */
async function policyFolderOf(config: string): Promise<string> {
  return (await readPolicySettings(config))?.policies ?? path.join(path.dirname(config), 'policies')
}

/** Returns the policy paths of a test, and all its paths: its folder and those in any field. */
async function namedBy(test: string): Promise<{ policies: string[]; all: string[] }> {
  const value = readDocuments(await textOf(test)).documents[0]?.value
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
async function textOf(file: string): Promise<string> {
  const isFile = (await stat(file).catch(() => undefined))?.isFile()
  const read = isFile ? await readText(file, 'POLICY_INVALID').catch(() => undefined) : undefined
  return read?.text ?? ''
}

/** True for the folder itself too. */
export function isBelow(file: string, folder: string): boolean {
  return isWithin(path.resolve(file), path.resolve(folder))
}
