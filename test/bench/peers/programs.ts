import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import path from 'node:path'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'

const ROOT = path.resolve(import.meta.dirname, '../../..')
const CACHE = path.join(
  process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'),
  'countersign/peers',
)
const RATIFY_VERSION = 'v1.4.6'

/** The command line that is measured. */
export const CLI = path.resolve(
  process.env.COUNTERSIGN_CLI ?? path.join(ROOT, 'dist/cli/countersign.mjs'),
)

/** The command line of another checkout. Throws if that is not built. */
export function findOtherCli(checkout: string): string {
  const cli = path.resolve(checkout, 'dist/cli/countersign.mjs')
  if (!existsSync(cli)) throw new Error(`${cli} is missing: run npm run setup in that checkout`)
  return cli
}

export const BARE_NODE = path.join(ROOT, 'test/bench/peers/bare-node.mjs')

/** Loaded before a function, this sends its connections to the port in `REGISTRY_PORT`. */
export const REROUTE = path.join(ROOT, 'test/cluster/parts/aws/reroute.mjs')

/** Builds one of the programs in `go/`, which is quick once Go has it in its cache. Throws if it cannot. */
export function ownProgram(name: string): string {
  const file = path.join(CACHE, name)
  go(['build', '-o', file, `./${name}`])
  return file
}

/** The `ratify` on the PATH, or else one that Go builds once. Throws if there is neither. */
export function ratifyProgram(): { name: string; file: string } {
  if (!isMissing('ratify')) return { name: 'Ratify from the PATH', file: 'ratify' }
  const folder = path.join(CACHE, `ratify-${RATIFY_VERSION}`)
  const built = { name: `Ratify ${RATIFY_VERSION}`, file: path.join(folder, 'ratify') }
  if (existsSync(built.file)) return built
  console.error(`Building ${built.name} into ${folder}, which takes minutes …`)
  go(['install', `github.com/ratify-project/ratify/cmd/ratify@${RATIFY_VERSION}`], {
    GOBIN: folder,
  })
  return built
}

function go(args: string[], env: Record<string, string> = {}): void {
  const { status, error } = spawnSync('go', args, {
    cwd: path.join(ROOT, 'test/bench/peers/go'),
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  if (error !== undefined) throw new Error(`Go is needed to build it (${error.message})`)
  if (status !== 0) throw new Error(`go ${args.join(' ')} failed`)
}

export interface NodeProgram {
  file: string
  version: string
}

/** The Node at this path, or Lambda's for `24`. Throws if it does not run. */
export async function nodeProgram(name: string): Promise<NodeProgram> {
  const program = name === '24' ? await node24() : name
  const ask = (what: string) => execFileSync(program, ['-p', what], { encoding: 'utf8' }).trim()
  return { file: ask('process.execPath'), version: ask('process.versions.node') }
}
