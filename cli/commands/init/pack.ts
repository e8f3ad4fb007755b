import { readdir, readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'
import picomatch from 'picomatch'
import { isThere } from '#cli/files/folders.ts'

/** npm packs these whatever `files` says. */
const ALWAYS_PACKED = ['package.json', 'README.md', 'LICENSE']
/** npm gives every file this time, so that the same files make the same archive. */
const FIXED_TIME = new Date('1985-10-26T08:15:00Z')
/** Tools leave these in a clone, and a Terraform state may hold secrets. */
const LEFT_BY_TOOLS = /^(node_modules|\.terraform.*|\.wrangler|\.DS_Store|.*\.tfstate.*)$/

/**
 * Packs a clone or an installed copy of this package. `npm pack` cannot do that: npm 10 runs the
 * `prepare` script despite --ignore-scripts, and an installed copy has nothing to prepare with.
 */
export async function packPackage(root: string): Promise<Uint8Array> {
  const entries = []
  for (const name of await listPackedFiles(root)) {
    const body = await readFile(path.join(root, name))
    const header = { name: `package/${name}`, size: body.length, mode: 0o644, mtime: FIXED_TIME }
    entries.push({ header, body })
  }
  return gzipSync(await packTar(entries))
}

async function listPackedFiles(root: string): Promise<string[]> {
  const manifest = await readFile(path.join(root, 'package.json'), 'utf8')
  const patterns = [...ALWAYS_PACKED, ...(JSON.parse(manifest) as { files: string[] }).files]
  const names = new Set<string>()
  for (const pattern of patterns) {
    const { base, negated } = picomatch.scan(pattern)
    if (!(await isThere(path.join(root, base)))) continue
    const glob = pattern.replace(/^!/, '')
    const matches = picomatch([glob, `${glob}/**`], { dot: true })
    for (const name of (await listFiles(root, base)).filter((each) => matches(each))) {
      if (negated) names.delete(name)
      else names.add(name)
    }
  }
  return [...names].sort()
}

/** The files at or below `name`, as paths from `root`. */
export async function listFiles(root: string, name: string): Promise<string[]> {
  if (!(await stat(path.join(root, name))).isDirectory()) return [name]
  const children = (await readdir(path.join(root, name), { withFileTypes: true })).filter(
    (child) => !child.isSymbolicLink() && !LEFT_BY_TOOLS.test(child.name),
  )
  const lists = children.map((child) => listFiles(root, `${name}/${child.name}`))
  return (await Promise.all(lists)).flat()
}
