import { generateKeyPairSync } from 'node:crypto'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { createAttestationLayer } from '#cli/emulators/publish/formats.ts'
import { pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import type { KeyName, PushedImage, World } from '#test/fakes/world.ts'

export const PROVENANCE = 'https://slsa.dev/provenance/v1'
export const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
export const PAST = '2020-01-01T00:00:00Z'
export const FUTURE = '2100-01-01T00:00:00Z'

/** What is done to an image. */
interface History {
  keys: readonly KeyName[]
  hasProvenance?: true
  scan?: 'clean' | 'critical' | 'outdated'
}

const HISTORIES = {
  'shop/api': { keys: ['release'], hasProvenance: true, scan: 'clean' },
  'shop/both': { keys: ['release', 'other'], scan: 'clean' },
  'shop/vulnerable': { keys: ['release'], scan: 'critical' },
  'shop/old': { keys: ['release'], scan: 'outdated' },
  'shop/foreign': { keys: ['other'], scan: 'clean' },
  'shop/attested': { keys: [], hasProvenance: true, scan: 'clean' },
  'shop/unsigned': { keys: [] },
  'vendor/db': { keys: ['audit'], scan: 'clean' },
  'vendor/unsigned': { keys: [], scan: 'clean' },
  'built/app': { keys: [], hasProvenance: true, scan: 'clean' },
  'built/scanned': { keys: [], scan: 'clean' },
  'stranger/miner': { keys: ['other'], scan: 'clean' },
  'stranger/tool': { keys: [], hasProvenance: true, scan: 'clean' },
} satisfies Record<string, History>

export type ImageName = keyof typeof HISTORIES

export const FOLDERS = ['shop', 'vendor', 'built', 'stranger'] as const

export type Folder = (typeof FOLDERS)[number]

export interface Image extends History, PushedImage {
  name: string
}

export type Supply = Awaited<ReturnType<typeof pushImages>>

/** Pushes the images with their signatures and attestations. */
export async function pushImages(world: World) {
  const [builder, scanner] = [createKey(), createKey()]

  async function push([name, history]: [string, History]): Promise<Image> {
    const { keys, hasProvenance, scan } = history
    const pushed = await world.push(name, keys)
    const attest = ({ signer }: typeof builder, predicateType: string, predicate: object) =>
      createAttestationLayer(pushed, signer, { predicateType, predicate })
    const result = {
      critical: scan === 'critical' ? 1 : 0,
      validUntil: scan === 'outdated' ? PAST : FUTURE,
    }
    const layers = [
      ...(hasProvenance ? [await attest(builder, PROVENANCE, { buildType: 'ci' })] : []),
      ...(scan ? [await attest(scanner, SCAN, result)] : []),
    ]
    if (layers.length > 0) await pushAttestationTag(pushed.target, pushed.digest, layers)
    return { name, ...history, ...pushed }
  }

  const images = await Promise.all(Object.entries<History>(HISTORIES).map(push))
  return {
    world,
    images,
    keys: { ...world.keys, builder: builder.pem, scanner: scanner.pem },
    named: (name: ImageName) => images.find((each) => each.name === name)!,
    /** Finds the image that a manifest names, by its tag or with its digest. */
    find: (image: string) => images.find(({ tagged }) => image.startsWith(tagged))!,
  }
}

function createKey() {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString()
  return { pem, signer: localSigner(privateKey) }
}
