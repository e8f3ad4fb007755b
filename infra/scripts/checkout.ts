// What the build scripts share: the checkout's folder, its JSON files and the build's name.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { hashPackageCode } from '../../cli/common/code-hash.ts'

export const root = path.resolve(fileURLToPath(new URL('../..', import.meta.url)))

export function readJson(file) {
  return JSON.parse(readFileSync(path.join(root, file), 'utf8'))
}

/** The name of the build, from the same code that the command checks it with. */
export function nameBuild() {
  return hashPackageCode(root)
}

/** The values of the names in functions/adapters/build.ts, as esbuild's option `define` takes them. */
export function defineBuild(buildName) {
  return {
    COUNTERSIGN_VERSION: JSON.stringify(readJson('package.json').version),
    COUNTERSIGN_BUILD: JSON.stringify(buildName),
  }
}
