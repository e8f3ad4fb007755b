import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, onTestFinished } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import {
  type LocalRegistry,
  type LocalRegistryOptions,
  startRegistry,
} from '#cli/emulators/registry/server.ts'
import { generatePair, type Pair } from '#cli/emulators/sigstore/keys.ts'
import { countersign } from '#test/cli/harness.ts'

export let folder: string
/** Has the referrers API, and wants no login. */
export let registry: LocalRegistry
let pushes = 0

/** Gives the tests of a file a folder with `release.key` and `release.pub`, and a registry. */
export function useWorld(): void {
  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'countersign-sign-'))
    registry = await startRegistry()
    writeKey('release')
  })
  afterEach(() => {
    registry.failures.clear()
    registry.requests.length = 0
  })
  afterAll(async () => {
    await registry.close()
    rmSync(folder, { recursive: true })
  })
}

/** A registry for one test. */
export async function ownRegistry(options: LocalRegistryOptions): Promise<LocalRegistry> {
  const own = await startRegistry(options)
  onTestFinished(() => own.close())
  return own
}

/** Writes a file; what is no text becomes JSON. */
export function write(name: string, content: string | object, mode = 0o600): string {
  const file = path.join(folder, name)
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content), { mode })
  return file
}

export function writeKey(name: string, pair: Pair = generatePair('P-256')): Pair {
  write(`${name}.key`, `${pair.privateKey.export({ type: 'pkcs8', format: 'pem' })}`)
  write(`${name}.pub`, `${pair.publicKey.export({ type: 'spki', format: 'pem' })}`)
  return pair
}

/** A new image under the tag `1`, as `name@digest`. The registry forgets that it was pushed. */
export async function newImage(
  at: LocalRegistry = registry,
  login?: { username: string; password: string },
): Promise<string> {
  const repository = `shop/app-${pushes++}`
  const target = { url: at.url, repository, ...(login && { login }) }
  const { digest } = await pushImage(target, { text: repository, tag: '1' })
  at.requests.length = 0
  return `${at.host}/${repository}@${digest}`
}

/** Runs a command line in which `~` is the folder. Should it want Sigstore, it asks the registry. */
export function run(line: string, { env, ...changes }: Partial<Io> = {}) {
  const args = line.trim().split(/\s+/)
  return countersign([...args.map((arg) => arg.replace(/^~/, folder)), '--plain-http'], {
    env: { HOME: folder, TUF_MIRROR: registry.url, ...env },
    ...changes,
  })
}

export const verdictOf = async (image: string, flags = '--key ~/release.pub') =>
  JSON.parse((await run(`verify ${image} ${flags} -o json`)).out).verdict

export const manifestsPut = (at: LocalRegistry = registry) =>
  at.requests.filter(({ method, url }) => method === 'PUT' && url.includes('/manifests/'))

export async function* piped(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text)
}
