// What the build scripts share: the checkout's folder, its JSON files and the build's name.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { hashPackageCode } from '../../cli/common/code-hash.ts'

export const root = path.resolve(import.meta.dirname, '../..')

/** What the scripts read of a package.json, ours or a library's. */
export interface Manifest {
  name: string
  version: string
  license?: unknown
  author?: string | { name: string }
  repository?: string | { url: string }
}

export function readManifest(folder: string): Manifest {
  return readJson(`${folder}/package.json`)
}

export function readJson<Content>(file: string): Content {
  return JSON.parse(readFileSync(path.join(root, file), 'utf8'))
}

/** The name of the build, from the same code that the command checks it with. */
export function nameBuild(): string {
  return hashPackageCode(root)
}

/** The values of the names in functions/adapters/build.ts, as esbuild's option `define` takes them. */
export function defineBuild(buildName: string): Record<string, string> {
  return {
    COUNTERSIGN_VERSION: JSON.stringify(readManifest('.').version),
    COUNTERSIGN_BUILD: JSON.stringify(buildName),
  }
}
