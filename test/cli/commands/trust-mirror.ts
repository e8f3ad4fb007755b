import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { utf8 } from '#shared/bytes.ts'
import { startTufMirror, type TufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { countersign } from '../harness.ts'

/** Its certificates end in 2984, so that no clock of a machine matters. */
export const sigstore = new LocalSigstore(32_000_000_000)
export const ended = new LocalSigstore(1_000_000_000)
export const rootOf = (world: LocalSigstore) => utf8(JSON.stringify(world.trustedRoot()))
export const ROOT = rootOf(sigstore)
export const OTHER = rootOf(new LocalSigstore(32_000_000_000))
export const PAST = '2001-01-01T00:00:00Z'
export const TARGET = 'trusted_root.json'

export let folder: string
export let repository: TufRepository
export let mirror: TufMirror
export const at = (name: string) => path.join(folder, name)

export const named = () => ['--mirror', mirror.url, '--root', at('root.json'), '--out', at(TARGET)]

export async function trust(...more: string[]) {
  return countersign(['trust', ...named(), ...more])
}

/** The only report, of JSON. */
export async function reportOf(...more: string[]) {
  const { code, out } = await trust('--output', 'json', ...more)
  return { code, ...JSON.parse(out).trust[0] }
}

/** Everything below the folder by its name. */
export async function contents(): Promise<Record<string, string>> {
  const names = await readdir(folder, { recursive: true, withFileTypes: true })
  const files = names
    .filter((each) => each.isFile())
    .map((each) => path.join(each.parentPath, each.name))
  const texts = await Promise.all(files.map((file) => readFile(file, 'utf8')))
  return Object.fromEntries(
    files.map((file, index) => [path.relative(folder, file), texts[index]!]),
  )
}

/** Registers the hooks that start and stop the servers of a test file. */
export function useMirror(): void {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    repository = new TufRepository()
    repository.publish({ [TARGET]: ROOT })
    mirror = await startTufMirror(repository)
    await writeFile(at('root.json'), repository.root)
  })

  afterEach(async () => {
    await mirror.close()
    await rm(folder, { recursive: true })
  })
}
