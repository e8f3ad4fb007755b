import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { keylessSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import type { JsonObject } from '#shared/json.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { pushSignedReferrer } from '#test/fakes/signed-referrer.ts'
import { certificateOf, type SigningRun } from '#test/fakes/signers.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'

export const MIRROR = 'https://tuf.example.com'
export const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000) - 60)
export let world: World
export let folder: string
let pushes = 0

/** Starts a registry and makes a folder for the tests of a file. */
export function useProject(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    folder = await mkdtemp(path.join(tmpdir(), 'signers-'))
    await writeFile(path.join(folder, 'root.json'), JSON.stringify(sigstore.trustedRoot()))
  })
  beforeEach(() => world.reset())
  afterAll(async () => {
    await world.close()
    await rm(folder, { recursive: true })
  })
}

export const byRun = (run: SigningRun = {}) => keylessSigner(sigstore, { leaf: certificateOf(run) })

/** A new image of the owner `acme`, with these signatures. */
export async function push(signers: readonly Signer[], layout: SignatureLayout = 'tag') {
  const image = await world.push(`acme/app-${pushes++}`, [])
  if (signers.length > 0) await signImage(image.target, image, signers, layout)
  return image
}

/** An index without a signature, whose two platforms each have a referrer by one of the signers. */
export async function pushHardened(signers: readonly [Signer, Signer]): Promise<PushedImage> {
  const image = await push([])
  const { target, tagged } = image
  const { index, platforms } = await pushMultiArchImage(target, { text: tagged, tag: '1.0' })
  await pushSignedReferrer(target, platforms.amd64, { by: [signers[0]] })
  await pushSignedReferrer(target, platforms.arm64, { by: [signers[1]] })
  return { ...image, descriptor: index, digest: index.digest, pinned: `${tagged}@${index.digest}` }
}

export const podOf = ({ tagged, reference, digest }: PushedImage, options = {}) =>
  runningPod('web', [[tagged, `${reference}@${digest}`]], options)

export interface Setup {
  policies?: string[]
  /** Replaces members of the config. */
  config?: object
  args?: string[]
  io?: Partial<Io>
}

/** Writes a project that trusts the local Sigstore, and returns its config file. */
export async function writeProject({ policies, config }: Setup): Promise<string> {
  const texts = policies ?? [policyText(world.keys)]
  const file = await writeAuditProject(folder, world.registry.host, texts)
  const trust = [{ mirror: MIRROR, trustedRoot: 'root.json' }]
  const written = JSON.parse(await readFile(file, 'utf8'))
  await writeFile(file, JSON.stringify({ ...written, trust, ...config }))
  return file
}

/** Runs `audit` on a dump of these objects. */
export async function audit(items: readonly JsonObject[], setup: Setup) {
  const dump = path.join(folder, 'dump.json')
  await writeFile(dump, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  const config = await writeProject(setup)
  return countersign(['audit', '--config', config, '-f', dump, ...(setup.args ?? [])], setup.io)
}

/** The report of `audit --signers`, with the images of all owners. */
export async function list(items: readonly JsonObject[], setup: Setup = {}) {
  const { code, out, err } = await audit(items, { ...setup, args: ['--signers', '-o', 'json'] })
  expect(out, err).not.toBe('')
  const report: SignersReport = JSON.parse(out)
  expect(report.exitCode).toBe(code)
  return { ...report, images: report.owners.flatMap(({ images }) => images), err }
}

export const DOWN = { kind: 'status', status: 400 } as const
