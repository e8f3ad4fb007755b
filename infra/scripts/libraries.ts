// Finds the libraries in a bundle, and reads what the lock file and their folders say about them.
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { Metafile } from 'esbuild'
import { type Manifest, readJson, readManifest, root } from './checkout.ts'

interface LockFile {
  packages: Record<string, { version?: string; integrity?: string }>
}

export interface Library {
  name: string
  version: string
  /** An SPDX expression. */
  license: string
  integrity: string | undefined
  /** The web address of its source. */
  source: string
  /** Its licence and its notice. */
  texts: string[]
}

const { packages: LOCKED } = readJson<LockFile>('package-lock.json')

/**
 * Returns the folders of the libraries whose code is in a bundle, as the lock file names them.
 * Throws if the bundle would not run as it was tested.
 */
export function listLibraries(metafile: Metafile): string[] {
  checkLazyImports(metafile)
  const folders = Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .filter(([file, { bytesInOutput }]) => bytesInOutput > 0 && !file.startsWith('(disabled):'))
    .flatMap(([file]) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [])
  const libraries = [...new Set(folders)].sort()
  for (const folder of libraries) checkLocked(folder)
  return libraries
}

function checkLocked(folder: string): void {
  const { version } = readManifest(folder)
  const locked = LOCKED[folder]?.version
  if (version === locked) return
  throw new Error(
    `${folder} has version ${version}, but package-lock.json has ${locked ?? 'no such folder'}: run "npm ci"`,
  )
}

/** Once it is bundled, `import()` of a CommonJS module gives only a default export, and no error. */
function checkLazyImports({ inputs }: Metafile): void {
  for (const [file, { imports }] of Object.entries(inputs)) {
    for (const { kind, path: target, original } of imports) {
      if (kind !== 'dynamic-import' || inputs[target]?.format !== 'cjs') continue
      const calls = readFileSync(path.join(root, file), 'utf8').split(`import('${original}')`)
      const takesDefault = (before: string) => /\{ default: \w+ \} = await $/.test(before)
      if (calls.length > 1 && calls.slice(0, -1).every(takesDefault)) continue
      throw new Error(
        `${file} calls import() for ${original}, which is CommonJS and would lose its named exports: import it statically in a file of its own, and call import() for that file`,
      )
    }
  }
}

/** Throws if the library does not say what its licence is. */
export function describeLibrary(folder: string): Library {
  const { name, version, license, author, repository } = readManifest(folder)
  const texts = readLicences(folder)
  if (texts.length === 0) texts.push(...findStandardText(license, author))
  if (typeof license !== 'string' || texts.length === 0)
    throw new Error(`${folder} lacks the name or the text of its licence, so it cannot be bundled`)
  const source = toWebAddress(repository) ?? `https://www.npmjs.com/package/${name}/v/${version}`
  return { name, version, license, integrity: LOCKED[folder]?.integrity, source, texts }
}

/** `repository` in a package.json may be any URL that git takes, or GitHub's `OWNER/NAME`. */
function toWebAddress(repository: Manifest['repository'] = ''): string | undefined {
  const address = (typeof repository === 'string' ? repository : repository.url)
    .replace(/^(?:github:)?([\w-]+\/[\w.-]+)$/, 'https://github.com/$1')
    .replace(/^git@([^:]+):/, 'https://$1/')
    .replace(/^[\w+]+:\/\/(git@)?/, 'https://')
    .replace(/\.git$/, '')
  return URL.canParse(address) && address.startsWith('https://') ? address : undefined
}

const ISC = `Permission to use, copy, modify, and/or distribute this software for any purpose with or without fee is hereby granted, provided that the above copyright notice and this permission notice appear in all copies.

THE SOFTWARE IS PROVIDED "AS IS" AND THE AUTHOR DISCLAIMS ALL WARRANTIES WITH REGARD TO THIS SOFTWARE INCLUDING ALL IMPLIED WARRANTIES OF MERCHANTABILITY AND FITNESS. IN NO EVENT SHALL THE AUTHOR BE LIABLE FOR ANY SPECIAL, DIRECT, INDIRECT, OR CONSEQUENTIAL DAMAGES OR ANY DAMAGES WHATSOEVER RESULTING FROM LOSS OF USE, DATA OR PROFITS, WHETHER IN AN ACTION OF CONTRACT, NEGLIGENCE OR OTHER TORTIOUS ACTION, ARISING OUT OF OR IN CONNECTION WITH THE USE OR PERFORMANCE OF THIS SOFTWARE.`

/** Some packages of AWS and of npm name their licence, but lack its text. */
function findStandardText(license: unknown, author: Manifest['author']): string[] {
  // Countersign has the same licence.
  if (license === 'Apache-2.0') return readLicences('.')
  const owner = typeof author === 'object' ? author.name : author
  return license === 'ISC' ? [`ISC License\n\nCopyright ${owner}\n\n${ISC}`] : []
}

export function readLicences(folder: string): string[] {
  return readdirSync(path.join(root, folder))
    .filter((name) => /^(licen[cs]e|notice)\b/i.test(name))
    .sort()
    .map((name) => readFileSync(path.join(root, folder, name), 'utf8'))
}

/** The text of a file that goes along with these libraries' code. The MPL asks for the source. */
export function formatLicences(folders: readonly string[]): string {
  return folders
    .map(describeLibrary)
    .map(({ name, version, source, texts }) =>
      [`${name} ${version}`, ...texts, `Source: ${source}`].join('\n\n'),
    )
    .join(`\n\n${'-'.repeat(80)}\n\n`)
}
