import { existsSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { BUILD, VERSION } from '#functions/adapters/build.ts'
import { hashPackageCode } from './code-hash.ts'

/** The folder of this package, which is a different number of levels up from the sources and from the built executable. */
export function packageRoot(): string {
  let folder = path.dirname(fileURLToPath(import.meta.url))
  while (!existsSync(path.join(folder, 'package.json'))) {
    const parent = path.dirname(folder)
    if (parent === folder) throw new TypeError('not inside the countersign package')
    folder = parent
  }
  return folder
}

/** Messages name the manual's pages as `docs/…`, which is a folder of this package and not of the project. */
export function describeManualFolder(): string {
  return `The pages named docs/… are in ${path.join(packageRoot(), 'docs')}`
}

export function packageVersion(): string {
  return VERSION
}

/** The build of the command that is running. */
export function packageBuild(): string {
  return BUILD ?? hashSources()
}

/** The build that a checkout's sources would make now. An installed package has no sources. */
export function hashCheckout(): string | undefined {
  return existsSync(path.join(packageRoot(), 'cli/main.ts')) ? hashSources() : undefined
}

let sourcesHash: string | undefined

function hashSources(): string {
  sourcesHash ??= hashPackageCode(packageRoot())
  return sourcesHash
}
