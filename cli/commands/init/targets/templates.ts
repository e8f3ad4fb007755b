import { randomBytes } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { packageRoot } from '#cli/common/package.ts'
import { SEAL_VARIABLE } from '../files.ts'
import { type NewFile, SECRET_MODE } from '../write.ts'
import type { NextStep } from './types.ts'

/** Text or a pattern to find in a template, and what takes its place. */
export type TemplateEdit = readonly [find: string | RegExp, replacement: string]

/**
 * A file of this package with edits. Projects get the templates that the tests deploy, so there is
 * no second copy to keep in step.
 */
export async function template(name: string, edits: readonly TemplateEdit[] = []): Promise<string> {
  let text = (await readFile(path.join(packageRoot(), name), 'utf8')).replaceAll('\r\n', '\n')
  for (const [find, replacement] of edits) {
    const isFound = typeof find === 'string' ? text.includes(find) : find.test(text)
    if (!isFound) throw new TypeError(`the template ${name} has no ${find}`)
    text = text.replace(find, () => replacement)
  }
  return text
}

/** The files of a folder of this package, under the same names. */
export async function templatesIn(folder: string): Promise<NewFile[]> {
  const names = (await readdir(path.join(packageRoot(), folder))).sort()
  return Promise.all(
    names.map(async (each) => ({
      name: `${folder}/${each}`,
      text: await template(`${folder}/${each}`),
    })),
  )
}

/** A JSON file as npm writes them. */
export function jsonFile(name: string, value: object): NewFile {
  return { name, text: `${JSON.stringify(value, null, 2)}\n` }
}

type Manifest = Partial<Record<'dependencies' | 'devDependencies', Record<string, string>>>

/** A package.json with these tools alone, in the versions that this package is tested with. */
export async function toolsFile(tools: readonly string[]): Promise<NewFile> {
  const read = async (name: string): Promise<Manifest> => JSON.parse(await template(name))
  const [own, infra] = await Promise.all([read('package.json'), read('infra/package.json')])
  const versions = { ...own.dependencies, ...infra.devDependencies }
  const pinned = tools.map((tool) => {
    if (versions[tool] === undefined) throw new TypeError(`no version of ${tool} is pinned`)
    return [tool, versions[tool]]
  })
  return jsonFile('package.json', {
    name: 'countersign-deployment',
    private: true,
    devDependencies: Object.fromEntries(pinned),
  })
}

/** The step that installs what `toolsFile` names. */
export const INSTALL_TOOLS: NextStep = {
  text: 'Install the deployment tools. Commit the package-lock.json that this writes.',
  commands: ['npm install'],
}

/** Variables that the functions need, as `NAME=value` lines. */
export const SECRETS_FILE = 'secrets.env'

/** The file of secrets, with a new sealing key. */
export function secretsFile(): NewFile {
  const text = `${SEAL_VARIABLE}=${randomBytes(32).toString('base64')}\n`
  return { name: SECRETS_FILE, text, mode: SECRET_MODE }
}
