import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

/** The length of a build's name, in hex digits. The other hashes that functions report have as many. */
const BUILD_DIGITS = 12

/** The product, and the scripts that compile it. */
const FOLDERS = ['cli', 'functions', 'shared', 'infra/scripts']

/** Other files, such as an editor's backups, are not compiled. */
const SOURCE_FILE = /\.(ts|mjs|json|css)$/

interface LockFile {
  packages: Record<string, { version?: string; optional?: boolean }>
}

/** Names the build of the checkout in `root`, by its version, its sources and the locked versions of its libraries. */
export function hashPackageCode(root: string): string {
  // An install may rewrite the rest of the manifest, such as its scripts.
  const { version } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
  const parts = [version, hashFolders(root, FOLDERS), ...listLockedVersions(root)]
  return createHash('sha256').update(parts.join('\n')).digest('hex').slice(0, BUILD_DIGITS)
}

/** An install may rewrite the rest of the lock file, such as the packages for other platforms. */
function listLockedVersions(root: string): string[] {
  const lock: LockFile = JSON.parse(readFileSync(path.join(root, 'package-lock.json'), 'utf8'))
  return Object.entries(lock.packages)
    .filter(([folder, { optional }]) => folder !== '' && !optional)
    .map(([folder, { version }]) => `${folder}@${version}`)
    .sort()
}

function hashFolders(root: string, folders: readonly string[]): string {
  const hash = createHash('sha256')
  for (const file of folders.flatMap((folder) => listSources(root, folder)).sort()) {
    // Git may check files out with the line endings of Windows.
    const text = readFileSync(path.join(root, file), 'latin1').replaceAll('\r\n', '\n')
    hash.update(`${file}\0${text.length}\0`).update(text, 'latin1')
  }
  return hash.digest('hex')
}

/** The paths start at the root, and have forward slashes on every system. */
function listSources(root: string, folder: string): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name.startsWith('.') || entry.name === 'node_modules') return []
    const file = `${folder}/${entry.name}`
    if (entry.isDirectory()) return listSources(root, file)
    return SOURCE_FILE.test(entry.name) ? [file] : []
  })
}
