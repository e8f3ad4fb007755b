import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { pinKeys } from '#cli/common/pin-keys.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { KeySigner } from '#cli/signing/keys.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { kmsKeysFrom } from '#functions/adapters/kms/keys.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { MemoryKeys } from '#test/fakes/cloud-keys.ts'
import { writeAuditProject } from '#test/fakes/running.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { NO_KMS, NOW, openStage, type Stage } from '#test/shared/signature/setup.ts'

export const KEY = 'azurekms://shop.vault.azure.net/release'

export const TARGET = {
  service: 'azure',
  origin: 'https://shop.vault.azure.net',
  name: 'release',
} as const

export const PSS = { scheme: 'RSASSA_PSS', hash: 'sha512' } as const

export let stage: Stage

export let folder: string

export let cloud: MemoryKeys

export function useCloudKeys() {
  beforeAll(async () => {
    stage = await openStage()
    folder = await mkdtemp(path.join(tmpdir(), 'cloud-keys-'))
  })
  beforeEach(() => {
    cloud = Object.assign(new MemoryKeys(), { now: NOW })
  })
  afterAll(() => Promise.all([stage.close(), rm(folder, { recursive: true })]))
}

/** The attestor `all` trusts every version, and `latest` one. The first decides. */
export async function writeProject(kms: string, config: object = {}) {
  const expression =
    'images.containers.all(image, verifyImageSignatures(image, [attestors.all]) > 0)'
  const attestors = [keyAttestor('all', { kms }), keyAttestor('latest', { kms })]
  const policy = {
    ...policyDocument({ attestors, validations: [{ expression }] }),
    metadata: { name: 'signed', annotations: { 'countersign.dev/all-key-versions': 'all' } },
  }
  const file = await writeAuditProject(folder, stage.registry.host, [JSON.stringify(policy)])
  await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(file, 'utf8')), ...config }))
  return file
}

export const read = async (config?: object) =>
  (await readDeployment(await writeProject(KEY, config))).deployment

export const pin = async (config?: object) =>
  pinKeys(await read(config), { kms: NO_KMS, cloud, now: () => NOW })

async function signedBy(...signers: KeySigner[]) {
  const image = await stage.image()
  await signImage(stage.target, image, signers, 'tag')
  return image
}

/** It has no login and no network, so only pinned keys can verify. */
export const platform = {
  env: {},
  log: () => undefined,
  hash: nodeHash,
  maxBodyBytes: 0,
  now: () => cloud.now,
  fetch: () => Promise.reject(new TypeError('no network')),
}

/** The verdicts of `all` and `latest` on a new image. */
export async function judge({ config, policies }: Deployment, signer: KeySigner) {
  const image = await signedBy(signer)
  const kms = kmsKeysFrom(config, platform, NO_KMS)
  const verdicts = policies[0]!.attestors.map((each) =>
    stage.verify(image, each as Attestor, { kms }),
  )
  return (await Promise.all(verdicts)).map(({ status }) => status).join(' ')
}
