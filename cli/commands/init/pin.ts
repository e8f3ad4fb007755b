import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { checkCompiled } from '#cli/common/build/compiled.ts'
import { CommandError } from '#cli/common/errors.ts'
import { packageRoot, packageVersion } from '#cli/common/package.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { packPackage } from './pack.ts'
import type { NewFile } from './write.ts'

/**
 * Says where a project installs Countersign from. That is never a name or a version: Countersign is
 * not on the public registry, so npm would install somebody else's package.
 */
export interface Pin {
  /** The value for package.json. */
  spec: string
  /** The packed file, if the project keeps it. */
  files: readonly NewFile[]
  /** The command that installs the project's dependencies. */
  install: string
  /** The command that pins another Countersign, with placeholders in capitals. */
  upgrade: string
}

const GIT_COMMIT = /^git\+(https|ssh|file):\/\/[\w.~%@:/+-]+#[0-9a-f]{40}$/
const PACKED_URL = /^https:\/\/[\w.~%@:/+-]+\.tgz$/
const PACKED_FILE = /^[\w.+-]+\.tgz$/
/** A user name may be a token too. Only SSH needs one. */
const CREDENTIALS = /^(git\+)?https:\/\/[^/]*@|^git\+ssh:\/\/[^/@]*:[^/@]*@/

/** Pins `--package`, or else the URL that this copy came from, or else a packed file of this copy. */
export async function choosePin(given: string | undefined): Promise<Pin> {
  if (given !== undefined) return pinUrl(given) ?? (await pinGivenFile(given))
  const root = packageRoot()
  const origin = pinUrl(await readOrigin(root))
  if (origin) return origin
  // A project could not build with a copy whose command and functions differ.
  checkCompiled()
  return pinFile(`countersign-${packageVersion()}.tgz`, await packPackage(root))
}

/** Returns where npm installed this copy from. A clone or a global install has no such record. */
async function readOrigin(root: string): Promise<string> {
  const lock = await readFile(path.join(root, '../.package-lock.json'), 'utf8').catch(() => '{}')
  const { packages } = JSON.parse(lock) as { packages?: Record<string, { resolved?: string }> }
  return packages?.[`node_modules/${path.basename(root)}`]?.resolved ?? ''
}

function pinUrl(spec: string): Pin | undefined {
  const isGit = GIT_COMMIT.test(spec)
  if (CREDENTIALS.test(spec) || !(isGit || PACKED_URL.test(spec))) return undefined
  // npm can be set to refuse both kinds of URL.
  const install = `npm install --allow-${isGit ? 'git' : 'remote'}=root`
  const next = isGit ? spec.replace(/#.*/, '#COMMIT') : 'URL'
  return { spec, files: [], install, upgrade: `${install} --save-dev '${next}'` }
}

async function pinGivenFile(file: string): Promise<Pin> {
  const refuse = (message: string) =>
    new CommandError('invalid value for --package', { errors: [{ path: '--package', message }] })
  const name = path.basename(file)
  if (file.includes('://') || !PACKED_FILE.test(name)) {
    throw refuse(
      'expected git+URL#COMMIT with all 40 digits, or the https URL or path of a .tgz file. A URL must not contain credentials',
    )
  }
  const bytes = await readFile(file).catch((thrown) => {
    throw refuse(`cannot read ${file}: ${fileReason(thrown)}`)
  })
  return pinFile(name, bytes)
}

function pinFile(name: string, bytes: Uint8Array): Pin {
  return {
    spec: `file:${name}`,
    files: [{ name, text: bytes }],
    install: 'npm install',
    upgrade: `npm install --save-dev ./countersign-VERSION.tgz`,
  }
}
