import { readFileSync } from 'node:fs'
import { ROOT } from '#test/docs/pages.ts'

type Ranges = Record<string, string>

export interface Locked {
  /** The package's folder, such as `node_modules/a/node_modules/b`. */
  at: string
  name: string
  version: string
  dev?: boolean
  dependencies?: Ranges
  optionalDependencies?: Ranges
  peerDependencies?: Ranges
}

/**
 * A package.json can pin one version of a name, and these are second ones. Nothing loads tuf-js 4,
 * since only a data file of `@sigstore/tuf` is read. minipass 3 has had no release since 2022.
 */
export const UNPINNED = ['minipass@3', 'tuf-js@4']

export function isUnpinned({ name, version }: Locked): boolean {
  return UNPINNED.some((line) => `${name}@${version}`.startsWith(`${line}.`))
}

/** The packages of a lock file, without the project itself. */
export function readLock(file: string): Locked[] {
  const { packages } = JSON.parse(readFileSync(file, 'utf8'))
  return Object.entries<Omit<Locked, 'at' | 'name'>>(packages)
    .filter(([at]) => at !== '')
    .map(([at, entry]) => ({ ...entry, at, name: at.replace(/.*node_modules\//, '') }))
}

/** What the product is tested with. */
export const TESTED = readLock(`${ROOT}/package-lock.json`).filter(({ dev }) => !dev)

/** Names each version once, wherever npm has put it. */
export function listPinnable(packages: readonly Locked[]): string[] {
  const pinnable = packages.filter((each) => each.name !== 'countersign' && !isUnpinned(each))
  return [...new Set(pinnable.map(({ name, version }) => `${name}@${version}`))].sort()
}
