import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

// A build is named by its sources. What esbuild makes of them also depends on where the
// dependencies are installed, and so differs between machines.

/** The length of a build's name, in hex digits. The other hashes that functions report have as many. */
const BUILD_DIGITS = 12

/** Other files, such as an editor's backups, are not compiled. */
const SOURCE_FILE = /\.(ts|json|css)$/

/** Hashes the sources of the command line, which only a checkout has. */
export function hashCliSources(root: string): string {
  return hashFolders(root, ['cli'])
}

/** Names the build of the package in `root`. `cliHash` comes from `hashCliSources`. */
export function hashPackageCode(root: string, cliHash: string): string {
  // An install may rewrite the rest of the manifest, such as its scripts.
  const { dependencies = {} } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
  const pins = Object.entries(dependencies).map((pin) => pin.join('@'))
  const parts = [cliHash, hashFolders(root, ['functions', 'shared']), ...pins.sort()]
  return createHash('sha256').update(parts.join('\n')).digest('hex').slice(0, BUILD_DIGITS)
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
