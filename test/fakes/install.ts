import { existsSync } from 'node:fs'
import { mkdir, readFile, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/**
 * Stands in for `npm install` in a project from `init --target`. It links `installed`, or else this
 * checkout, as node_modules/countersign, and the tools of package.json in their pinned versions.
 */
export async function linkDependencies(project: string, installed?: string): Promise<void> {
  const readManifest = async (folder: string) =>
    JSON.parse(await readFile(path.join(folder, 'package.json'), 'utf8'))
  await rm(`${project}/node_modules`, { recursive: true, force: true })
  await mkdir(`${project}/node_modules/.bin`, { recursive: true })
  for (const [name, pinned] of Object.entries((await readManifest(project)).devDependencies)) {
    const from = name === 'countersign' ? (installed ?? ROOT) : findTool(name)
    const { version, bin = {} } = await readManifest(from)
    // A test may run a project with another install than the one that it pins.
    if (from !== installed)
      expect(pinned, name).toBe(from === ROOT ? `file:countersign-${version}.tgz` : version)
    await symlink(from, `${project}/node_modules/${name}`)
    for (const [program, file] of Object.entries<string>(bin)) {
      await symlink(path.join(from, file), `${project}/node_modules/.bin/${program}`)
    }
  }
}

function findTool(name: string): string {
  const own = `${ROOT}node_modules/${name}`
  return existsSync(own) ? own : `${ROOT}infra/node_modules/${name}`
}
