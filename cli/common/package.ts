import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { BUILD } from '#functions/adapters/build.ts'
import { hashCliSources, hashPackageCode } from './code-hash.ts'

/** esbuild replaces this name, because the package lacks the sources of the command line. */
declare const COUNTERSIGN_CLI_HASH: string | undefined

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
  const text = readFileSync(path.join(packageRoot(), 'package.json'), 'utf8')
  // It is our own manifest, and npm does not pack one without a version.
  return (JSON.parse(text) as { version: string }).version
}

/** The build of the command that is running. */
export function packageBuild(): string {
  return BUILD ?? hashInstalledCode()
}

let installedHash: string | undefined

/** The build of functions that are compiled now. It is the command's, unless the sources were changed since. */
export function hashInstalledCode(): string {
  const root = packageRoot()
  installedHash ??= hashPackageCode(
    root,
    typeof COUNTERSIGN_CLI_HASH === 'string' ? COUNTERSIGN_CLI_HASH : hashCliSources(root),
  )
  return installedHash
}
