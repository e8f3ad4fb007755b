import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '#test/cli/harness.ts'
import { hashOf } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { inFolder, VENDOR_FILES } from '#test/fakes/vendors.ts'

export const MIRROR = 'https://tuf.example.com'
export const TRUSTED = ['--trusted-root', 'root.json']
export let folder: string
export let registry: LocalRegistry

/** Each test file calls this once. It starts a registry, and writes the vendors' keys. */
export function useVendors(): void {
  useHeldTimers()
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'vendors-'))
    registry = await startRegistry()
    for (const [name, text] of Object.entries(VENDOR_FILES))
      await writeFile(path.join(folder, name), text)
  })
  afterEach(() => registry.failures.clear())
  afterAll(() => Promise.all([registry.close(), rm(folder, { recursive: true })]))
}

/** Runs `verify` with the image last, as most vendors write it. */
export function verify(image: string, flags: readonly string[], io: Partial<Io> = {}) {
  return countersign(['verify', '--plain-http', ...inFolder(folder, flags), image], {
    ...io,
    env: { HOME: folder, ...io.env },
  })
}

/** Writes a new project that trusts the local Sigstore. Returns its config file and its policy folder. */
export async function writeProject(policies: readonly string[], cluster: object = {}) {
  const project = await mkdtemp(path.join(folder, 'project-'))
  const own = path.join(project, 'policies')
  await mkdir(own)
  for (const [at, text] of policies.entries()) await writeFile(path.join(own, `${at}.yaml`), text)
  const config = path.join(project, 'countersign.yaml')
  const settings = {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    registries: { plainHttp: [registry.host] },
    trust: [{ mirror: MIRROR, trustedRoot: '../root.json' }],
    clusters: [{ name: 'lab', tokens: [hashOf('a'.repeat(32))], pin: 'pods', ...cluster }],
  }
  await writeFile(config, JSON.stringify(settings))
  return { config, policies: own }
}

/** The flags for a new project without policies. Without them, a printer finds this repository's config. */
export async function inNewProject(): Promise<string[]> {
  return ['--config', (await writeProject([])).config]
}
