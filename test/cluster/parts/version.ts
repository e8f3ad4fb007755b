import { execFileSync } from 'node:child_process'
import { findProgram } from './programs.ts'

/** The version that `.ci/programs` builds, which every file of the suite has to pass on. */
const NEWEST_MINOR = 37

function readServerMinor(): number {
  const server = findProgram('kube-apiserver')
  // Without a server the suite is skipped, but its files are still loaded.
  if (server === undefined) return NEWEST_MINOR
  const printed = execFileSync(server, ['--version'], { encoding: 'utf8' })
  const minor = /\bv1\.(\d+)\./.exec(printed)?.[1]
  if (minor === undefined) throw new Error(`${server} --version printed no version: ${printed}`)
  return Number(minor)
}

/** The minor version of the first kube-apiserver in `KUBEBUILDER_ASSETS` or on the `PATH`. */
export const SERVER_MINOR = readServerMinor()

/** The same as the config has it, such as `1.37`. */
export const SERVER_VERSION = `1.${SERVER_MINOR}`

export const HAS_IMAGE_VOLUMES = SERVER_MINOR >= 31
