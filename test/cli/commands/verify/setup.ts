import { generateKeyPairSync } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll } from 'vitest'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner, localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '#test/cli/harness.ts'

const credentials = { accessKeyId: 'TEST', secretAccessKey: 'test' }

export let folder: string
export let registry: LocalRegistry
export let kms: KmsEmulator
export let release: Signer
let staging: Signer
let releasePem: string
let stagingPem: string
let kmsSigned: Signer
/** Digests by repository. */
export const digests: Record<string, string> = {}

function newSigner(): [Signer, string] {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return [localSigner(privateKey), publicKey.export({ type: 'spki', format: 'pem' }).toString()]
}

async function image(repository: string, signers: readonly Signer[], layout: 'tag' | 'dsse') {
  const target = { url: registry.url, repository }
  const descriptor = await pushImage(target, { text: repository, tag: '1' })
  digests[repository] = descriptor.digest
  if (signers.length > 0)
    await signImage(target, { descriptor, reference: repository }, signers, layout)
}

/** A policy with an attestor that only a request makes one, beside one that is written out. */
function asking(): string {
  const ctlog = { insecureIgnoreTlog: true }
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ImageValidatingPolicy',
    metadata: { name: 'asking' },
    spec: {
      matchConstraints: {
        resourceRules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
      },
      attestors: [
        { name: 'asked', cosign: { key: { expression: 'object.metadata.name' }, ctlog } },
        { name: 'release', cosign: { key: { data: releasePem }, ctlog } },
      ],
      validations: [{ expression: 'true' }],
    },
  })
}

export function policy(): string {
  const attestor = (name: string, pem: string) =>
    `    - name: ${name}
      cosign:
        key:
          data: |
${pem.replace(/^/gm, '            ').trimEnd()}
        ctlog: { insecureIgnoreTlog: true }
`
  return `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: { name: signed }
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  attestors:
${attestor('release', releasePem)}${attestor('staging', stagingPem)}
  validations:
    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release, attestors.staging]) > 0)
`
}

/** Runs verify on an image of the test registry. `$` in an argument is the folder with key and policy. */
export function verify(repository: string, ...args: string[]) {
  const resolved = args.map((arg) => arg.replace('$', folder))
  const env = { HOME: folder, AWS_ACCESS_KEY_ID: 'TEST', AWS_SECRET_ACCESS_KEY: 'test' }
  return countersign(['verify', `${registry.host}/${repository}:1`, '--plain-http', ...resolved], {
    env,
  })
}

export const byKey = ['--key', '$/release.pub']
export const byPolicy = ['--policies', '$/policy.yaml']

/** Each test file calls this once. It starts a registry with signed images and KMS, and writes a key and policies. */
export function useSignedImages(): void {
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    registry = await startRegistry()
    kms = await startKms()
    await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: 'alias/release' })
    const { url: endpoint, region } = kms
    kmsSigned = await kmsSigner({ keyId: 'alias/release', region, endpoint, credentials })
    ;[release, releasePem] = newSigner()
    ;[staging, stagingPem] = newSigner()
    await writeFile(path.join(folder, 'release.pub'), releasePem)
    await writeFile(path.join(folder, 'policy.yaml'), policy())
    await writeFile(path.join(folder, 'asking.json'), asking())
    await image('released', [release], 'tag')
    await image('bundled', [release], 'dsse')
    await image('staged', [staging], 'tag')
    await image('double', [staging, release], 'tag')
    await image('kms', [kmsSigned], 'tag')
    await image('bare', [], 'tag')
  })

  afterAll(async () => {
    await Promise.all([registry.close(), kms.close(), rm(folder, { recursive: true })])
  })

  afterEach(() => registry.failures.clear())
}
