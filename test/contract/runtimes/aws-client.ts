import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, realpath, rename, rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { homedir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'

// Not relative to this file, which the benchmarks bundle into `dist/`.
const LOCK = createRequire(import.meta.url).resolve(
  '#test/contract/runtimes/aws-client/package-lock.json',
)
const CACHE = path.join(process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'countersign')

/** Whether the contract suite's target on Node 24 runs under AWS's client. */
export const USES_AWS_CLIENT = process.env.COUNTERSIGN_AWS_CLIENT === '1'

/**
 * The entry point of AWS's own runtime client. The first call compiles it against the headers of this
 * Node 24, which takes Linux, cmake, make, g++ and Python. Rejects where it cannot.
 */
export async function awsClient(node: string): Promise<string> {
  const hash = createHash('sha256').update(await readFile(LOCK))
  const folder = path.join(CACHE, `aws-client-${hash.digest('hex').slice(0, 12)}`)
  if (!existsSync(folder)) await install(folder, node)
  return path.join(folder, 'node_modules/aws-lambda-ric/index.mjs')
}

async function install(folder: string, node: string): Promise<void> {
  console.error(`Building AWS's runtime client into ${folder}, which takes a minute or two …`)
  const prefix = path.resolve(await realpath(node), '../..')
  const env = {
    ...process.env,
    PATH: `${prefix}/bin${path.delimiter}${process.env.PATH}`,
    // Otherwise node-gyp downloads the headers.
    npm_config_nodedir: prefix,
    // A Node with shared libraries, such as conda-forge's, has their headers beside its own.
    CXXFLAGS: `-idirafter ${prefix}/include`,
  }
  await mkdir(CACHE, { recursive: true })
  const draft = await mkdtemp(`${folder}-`)
  try {
    await cp(path.dirname(LOCK), draft, { recursive: true })
    const args = ['ci', '--ignore-scripts=false', '--no-audit', '--no-fund', '--loglevel=error']
    await promisify(execFile)('npm', args, { cwd: draft, env })
    // Another process may have finished first.
    if (!existsSync(folder)) await rename(draft, folder)
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}
