import { createHash, generateKeyPairSync, sign } from 'node:crypto'
import type { Platform } from '#functions/adapters/ports.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import type { FetchPort, FetchResponse } from '#shared/ports.ts'
import { OCI_INDEX, OCI_MANIFEST } from '#shared/registry/manifest.ts'
import { IN_TOTO, preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { BUNDLE_V03 } from '#shared/signature/layouts/bundle.ts'
import {
  PAYLOAD_TYPE,
  SIGNATURE_ANNOTATION,
  SIMPLE_SIGNING,
  signatureTag,
} from '#shared/signature/layouts/cosign.ts'

const REPOSITORY = 'warm-up.invalid/app'

/** One image has its signature under a `.sig` tag, and the other in a Sigstore bundle. */
export const IMAGES = [`${REPOSITORY}:tag`, `${REPOSITORY}:bundle`]

/** A registry in memory that has `IMAGES`, and a key service that has the new key that signed them. */
export function createStandIns(): Required<Pick<Platform, 'fetch' | 'kms'>> {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const signBytes = (bytes: Uint8Array) => toBase64(sign('sha256', bytes, privateKey))
  const registry = new MemoryRegistry()

  const tagged = registry.putManifest({ annotations: { layout: 'tag' } }, 'tag')
  const payload = {
    critical: {
      identity: { 'docker-reference': REPOSITORY },
      image: { 'docker-manifest-digest': tagged.digest },
      type: PAYLOAD_TYPE,
    },
    optional: null,
  }
  const annotations = { [SIGNATURE_ANNOTATION]: signBytes(toBytes(payload)) }
  const layer = { ...registry.put('blobs', SIMPLE_SIGNING, payload), annotations }
  registry.putManifest({ layers: [layer] }, signatureTag(tagged.digest))

  const subject = registry.putManifest({}, 'bundle')
  const statement = toBytes({
    _type: 'https://in-toto.io/Statement/v1',
    subject: [{ digest: { sha256: subject.digest.slice('sha256:'.length) } }],
    predicateType: 'https://sigstore.dev/cosign/sign/v1',
    predicate: {},
  })
  const bundle = registry.put('blobs', BUNDLE_V03, {
    mediaType: BUNDLE_V03,
    verificationMaterial: { publicKey: { hint: '' } },
    dsseEnvelope: {
      payload: toBase64(statement),
      payloadType: IN_TOTO,
      signatures: [{ sig: signBytes(preAuthenticationEncoding(IN_TOTO, statement)) }],
    },
  })
  const referrer = registry.putManifest({ artifactType: BUNDLE_V03, layers: [bundle], subject })
  const manifests = [{ ...referrer, artifactType: BUNDLE_V03 }]
  registry.put('referrers', OCI_INDEX, { schemaVersion: 2, manifests }, subject.digest)
  registry.put('referrers', OCI_INDEX, { schemaVersion: 2, manifests: [] }, tagged.digest)

  const refuse = () => Promise.reject(new Error('the warm-up only reads a public key'))
  const getPublicKey = async () => ({
    spki: new Uint8Array(publicKey.export({ type: 'spki', format: 'der' })),
    keySpec: 'ECC_NIST_P256',
    keyUsage: 'SIGN_VERIFY',
    signingAlgorithms: ['ECDSA_SHA_256'],
  })
  return { fetch: registry.fetch, kms: { getPublicKey, verify: refuse, generateMac: refuse } }
}

function toBytes(value: object): Uint8Array {
  return utf8(JSON.stringify(value))
}

/** The one repository of `IMAGES`. */
class MemoryRegistry {
  readonly #stored = new Map<string, { bytes: Uint8Array; mediaType: string; digest: string }>()

  put(folder: string, mediaType: string, content: object, name?: string) {
    const bytes = toBytes(content)
    const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`
    for (const each of [digest, name ?? digest])
      this.#stored.set(`/v2/app/${folder}/${each}`, { bytes, mediaType, digest })
    return { mediaType, digest, size: bytes.length }
  }

  putManifest(members: object, tag?: string) {
    const config = this.put('blobs', 'application/vnd.oci.empty.v1+json', {})
    const manifest = { schemaVersion: 2, mediaType: OCI_MANIFEST, config, layers: [], ...members }
    return this.put('manifests', OCI_MANIFEST, manifest, tag)
  }

  /** It makes no `Response`, which would load Node's whole `fetch`. */
  readonly fetch: FetchPort = async (url): Promise<FetchResponse> => {
    const found = this.#stored.get(new URL(url).pathname)
    const headers: Record<string, string | undefined> = {
      'docker-distribution-api-version': 'registry/2.0',
      'docker-content-digest': found?.digest,
      'content-type': found?.mediaType,
      'content-length': found && String(found.bytes.length),
    }
    const chunks = found ? [found.bytes] : []
    const cancel = async () => undefined
    const read = async () => {
      const value = chunks.pop()
      return value ? ({ done: false, value } as const) : ({ done: true } as const)
    }
    return {
      status: found ? 200 : 404,
      headers: { get: (name) => headers[name] ?? null },
      body: { getReader: () => ({ read, cancel }), cancel },
    }
  }
}
