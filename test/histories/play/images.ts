// The keys and builds of every history, and the digests that stand behind the builds' names.
import { createHash, generateKeyPairSync } from 'node:crypto'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { OCI_INDEX, OCI_MANIFEST } from '#cli/emulators/publish/push.ts'
import { OCI_CONFIG } from '#cli/signing/push.ts'
import type { Build, Key } from '../history.ts'

function createKey() {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return {
    signer: localSigner(privateKey),
    pem: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    spki: new Uint8Array(publicKey.export({ type: 'spki', format: 'der' })),
  }
}

export const KEYS: Record<Exclude<Key, 'vendor'>, ReturnType<typeof createKey>> = {
  release: createKey(),
  second: createKey(),
  builder: createKey(),
  scanner: createKey(),
  thief: createKey(),
}

export const BUNDLE_KEY = createKey()

export interface Blob {
  mediaType: string
  bytes: Buffer
  descriptor: { mediaType: string; digest: string; size: number }
}

export function toBlob(mediaType: string, content: Uint8Array | object): Blob {
  const bytes = Buffer.from(content instanceof Uint8Array ? content : JSON.stringify(content))
  const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`
  return { mediaType, bytes, descriptor: { mediaType, digest, size: bytes.length } }
}

/** The blobs that every repository has. */
export const CONFIGS: Blob[] = []

function createImage(name: string, architecture = 'amd64', User = '1000'): Blob {
  const rootfs = { type: 'layers', diff_ids: [] }
  const config = toBlob(OCI_CONFIG, {
    architecture,
    os: 'linux',
    author: name,
    config: { User },
    rootfs,
  })
  CONFIGS.push(config)
  const manifest = { schemaVersion: 2, mediaType: OCI_MANIFEST, config: config.descriptor }
  return toBlob(OCI_MANIFEST, { ...manifest, layers: [] })
}

const PLATFORMS = { amd64: createImage('index'), arm64: createImage('index', 'arm64', 'root') }

export const BUILDS: Record<Build, Blob> = {
  b1: createImage('b1'),
  b2: createImage('b2', 'amd64', 'root'),
  b3: createImage('b3'),
  'index-amd64': PLATFORMS.amd64,
  'index-arm64': PLATFORMS.arm64,
  index: toBlob(OCI_INDEX, {
    schemaVersion: 2,
    mediaType: OCI_INDEX,
    manifests: Object.entries(PLATFORMS).map(([architecture, { descriptor }]) => ({
      ...descriptor,
      platform: { architecture, os: 'linux' },
    })),
  }),
}

export const getDigest = (build: Build) => BUILDS[build].descriptor.digest

const BY_DIGEST = new Map(
  Object.entries(BUILDS).map(([name, each]) => [each.descriptor.digest, name]),
)

/** Turns `app@b1` into `app@sha256:…`. */
export function withDigests(text: string): string {
  return text.replace(/@(?!sha256)([\w-]+)/g, (_, build: Build) => `@${getDigest(build)}`)
}

export function withBuilds(text: string): string {
  return text.replace(/sha256:[0-9a-f]{64}/g, (digest) => BY_DIGEST.get(digest) ?? digest)
}
