// What the build scripts share: the checkout's folder, its JSON files and its TypeScript.
import { randomUUID } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build } from 'esbuild'

export const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))

export function readJson(file) {
  return JSON.parse(readFileSync(path.join(root, file), 'utf8'))
}

/** Imports a TypeScript file of the checkout, which Node 20 cannot do by itself. */
export async function importSource(file) {
  // From this folder, its imports of packages resolve.
  const outfile = path.join(root, 'node_modules/.cache/countersign', `${randomUUID()}.mjs`)
  await build({
    absWorkingDir: root,
    entryPoints: [file],
    outfile,
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
  })
  return import(pathToFileURL(outfile).href).finally(() => rmSync(outfile))
}

/** The name of the build, from the same code that the command checks it with. */
export async function nameBuild() {
  const { hashPackageCode } = await importSource('cli/common/code-hash.ts')
  return hashPackageCode(root)
}

/** The values of the names in functions/adapters/build.ts, as esbuild's option `define` takes them. */
export function defineBuild(buildName) {
  return {
    COUNTERSIGN_VERSION: JSON.stringify(readJson('package.json').version),
    COUNTERSIGN_BUILD: JSON.stringify(buildName),
  }
}
