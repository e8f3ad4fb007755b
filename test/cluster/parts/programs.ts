import { existsSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

/** The command line under test; another version's shows what a scenario catches. */
export const CLI = path.resolve(
  process.env.COUNTERSIGN_CLI ??
    fileURLToPath(new URL('../../../dist/cli/countersign.mjs', import.meta.url)),
)

export const IS_OTHER_CLI = process.env.COUNTERSIGN_CLI !== undefined

const PROGRAMS = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kubectl',
  'cosign',
  'docker-registry',
] as const

/** Where programs are looked for, in the form of `PATH`. */
export const SEARCH_PATH = [process.env.KUBEBUILDER_ASSETS, process.env.PATH]
  .flatMap((folders) => (folders ? folders.split(path.delimiter) : []))
  .map((folder) => path.resolve(folder))
  .join(path.delimiter)

/** The programs that the suite needs and this machine has not. */
export const MISSING = PROGRAMS.filter(isMissing)

export function isMissing(name: string): boolean {
  return findProgram(name) === undefined
}

export function findProgram(name: string): string | undefined {
  const files = SEARCH_PATH.split(path.delimiter).map((folder) => path.join(folder, name))
  return files.find((file) => existsSync(file))
}
