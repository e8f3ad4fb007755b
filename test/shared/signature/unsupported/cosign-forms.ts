import { localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import {
  dsseBundle,
  envelopeBundle,
  messageBundle,
  type SignedImage,
  signStatement,
  simpleSigningPayload,
  tagLayer,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import type { PushedLayer, PushedReferrer } from '#cli/emulators/publish/push.ts'
import { ecdsaSignatureToRaw } from '#shared/signature/der.ts'
import { SIGNATURE_ANNOTATION } from '#shared/signature/layouts/cosign.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import { keyPair } from '../setup.ts'

/** A signature that is stored as a referrer, or as a layer of the `.sig` tag. */
export type Stored = { referrer: PushedReferrer } | { layer: PushedLayer }

export interface Form {
  name: string
  /** A part of the message. */
  says: string
  make(image: SignedImage, signer: Signer): Promise<Stored>
  /** Set if nothing in it tells which image it signs, apart from where it is stored. */
  isOpaque?: true
}

const V04 = 'application/vnd.dev.sigstore.bundle.v0.4+json'
const stranger = localSigner(keyPair('P-256', 'stranger').privateKey)

const asReferrer = (bundle: object): Stored => ({ referrer: toBundleReferrer(bundle, 'dsse') })

export const inVersion04 = (bundle: object) => ({ ...bundle, mediaType: V04 })

function changeBundle(change: (bundle: Json) => unknown, make = dsseBundle): Form['make'] {
  return async (image, signer) => {
    const bundle: Json = await make(image, signer)
    await change(bundle)
    return asReferrer(bundle)
  }
}

function changeLayers(change: (layer: PushedLayer) => PushedLayer[]): Form['make'] {
  return async (image, signer) => {
    const referrer = toBundleReferrer(await dsseBundle(image, signer), 'dsse')
    return { referrer: { ...referrer, layers: change(referrer.layers[0]!) } }
  }
}

function toSnakeCase(value: Json): Json {
  if (Array.isArray(value)) return value.map(toSnakeCase)
  if (typeof value !== 'object') return value
  const rename = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [rename(k), toSnakeCase(v)]))
}

const wrap = (base64: string) => `${base64.slice(0, 40)}\n${base64.slice(40)}`

/** A layer of the `.sig` tag whose signed payload is changed. */
function changePayload(change: (text: string) => string): Form['make'] {
  return async (image, signer) => {
    const payload = simpleSigningPayload(image.reference, image.descriptor.digest)
    const bytes = Buffer.from(change(JSON.stringify(payload)), 'latin1')
    const layer = await tagLayer(image, { ...signer, sign: () => signer.sign(bytes) })
    return { layer: { ...layer, bytes } }
  }
}

const inP1363 = (signer: Signer): Signer => ({
  ...signer,
  sign: async (message) => ecdsaSignatureToRaw(new Uint8Array(await signer.sign(message)), 32)!,
})

/** Forms that another verifier, or a later one, may accept. */
export const FORMS: Form[] = [
  {
    name: 'a bundle of a later version',
    says: `bundle media type is "${V04}", expected versions 0.1 to 0.3`,
    make: async (image, signer) => asReferrer(inVersion04(await dsseBundle(image, signer))),
  },
  {
    name: 'a bundle of a later version that signs the manifest',
    says: V04,
    make: async (image, signer) => asReferrer(inVersion04(await messageBundle(image, signer))),
  },
  {
    name: 'a bundle of a later version with a new kind of content',
    says: V04,
    make: changeBundle((bundle) => Object.assign(bundle, { mediaType: V04, dsseEnvelope: null })),
    isOpaque: true,
  },
  {
    name: 'a bundle with names in snake_case',
    says: 'bundle has the field "media_type", expected names in camelCase',
    make: async (image, signer) => asReferrer(toSnakeCase(await dsseBundle(image, signer))),
  },
  {
    name: 'an envelope with a second signature before it',
    says: 'DSSE envelope has 2 signatures, expected one',
    make: changeBundle(async ({ dsseEnvelope }) => {
      const sig = Buffer.from(await stranger.sign(toBytes({}))).toString('base64')
      dsseEnvelope.signatures.unshift({ sig })
    }),
  },
  {
    name: 'an envelope with another payload type',
    says: 'DSSE payload type is "application/vnd.in-toto.sign+json"',
    async make({ descriptor }, signer) {
      const statement = toBytes(signStatement(descriptor.digest))
      return asReferrer(
        await envelopeBundle(statement, signer, 'application/vnd.in-toto.sign+json'),
      )
    },
  },
  {
    name: 'an envelope with a line break in its payload',
    says: 'DSSE payload is not strict base64',
    make: changeBundle(({ dsseEnvelope }) => {
      dsseEnvelope.payload = wrap(dsseEnvelope.payload)
    }),
  },
  {
    name: 'an envelope with its signature in base64url',
    says: 'DSSE signature is not base64',
    make: changeBundle(({ dsseEnvelope: { signatures } }) => {
      // Without the line break, one signature in thirty has the same spelling in both alphabets.
      signatures[0].sig = wrap(Buffer.from(signatures[0].sig, 'base64').toString('base64url'))
    }),
  },
  {
    name: 'a statement of a later version',
    says: 'statement type is "https://in-toto.io/Statement/v2"',
    async make({ descriptor }, signer) {
      const later = {
        ...signStatement(descriptor.digest),
        _type: 'https://in-toto.io/Statement/v2',
      }
      return asReferrer(await envelopeBundle(toBytes(later), signer))
    },
  },
  {
    name: 'a statement with a name in snake_case',
    says: 'statement has the field "predicate_type"',
    async make({ descriptor }, signer) {
      const text = JSON.stringify(signStatement(descriptor.digest))
      const changed = Buffer.from(text.replace('predicateType', 'predicate_type'))
      return asReferrer(await envelopeBundle(changed, signer))
    },
  },
  {
    name: 'a message signature with an unknown hash',
    says: 'message digest algorithm is "SHA3_256"',
    make: changeBundle(({ messageSignature }) => {
      messageSignature.messageDigest.algorithm = 'SHA3_256'
    }, messageBundle),
    isOpaque: true,
  },
  {
    name: 'a message signature without a digest',
    says: 'message digest algorithm is nothing',
    make: changeBundle(
      ({ messageSignature }) => delete messageSignature.messageDigest,
      messageBundle,
    ),
  },
  {
    name: 'a bundle in the second layer of its manifest',
    says: 'bundle manifest does not have exactly one layer',
    make: changeLayers((layer) => [{ mediaType: 'text/plain', bytes: Buffer.from('note') }, layer]),
  },
  {
    name: 'a bundle in a layer of another type',
    says: 'layer media type is "application/json", expected a Sigstore bundle',
    make: changeLayers((layer) => [{ ...layer, mediaType: 'application/json' }]),
  },
  {
    name: 'a bundle with a signature that is not in ASN.1',
    says: 'IEEE P1363',
    make: async (image, signer) => asReferrer(await dsseBundle(image, inP1363(signer))),
  },
  {
    name: 'a tag with a signature that is not in ASN.1',
    says: 'IEEE P1363',
    make: async (image, signer) => ({ layer: await tagLayer(image, inP1363(signer)) }),
  },
  {
    name: 'a tag with a line break in its signature',
    says: 'signature annotation is not base64',
    async make(image, signer) {
      const { annotations = {}, ...layer } = await tagLayer(image, signer)
      const wrapped = { [SIGNATURE_ANNOTATION]: wrap(annotations[SIGNATURE_ANNOTATION]!) }
      return { layer: { ...layer, annotations: { ...annotations, ...wrapped } } }
    },
  },
  {
    name: 'a tag with a layer of another type',
    says: 'layer media type is "application/json"',
    make: async (image, signer) => ({
      layer: { ...(await tagLayer(image, signer)), mediaType: 'application/json' },
    }),
  },
  {
    name: 'a tag with a payload of another type',
    says: 'payload type is "atomic container signature"',
    make: changePayload((text) => text.replace('cosign container image', 'atomic container')),
  },
  {
    name: 'a tag with a payload whose fields are capitalised',
    says: 'payload type is nothing',
    make: changePayload((text) => text.replace('critical', 'Critical')),
  },
  {
    name: 'a tag with a payload that names another digest first',
    says: 'JSON is not valid',
    make: changePayload((text) => text.replace(/"docker-manifest-digest"/, '$&:"sha256:0",$&')),
  },
  {
    name: 'a tag with a payload whose claims are in its prototype',
    says: 'payload type is nothing',
    make: changePayload((text) => `{"__proto__":${text}}`),
  },
  {
    name: 'a tag with a payload in Latin-1',
    says: 'JSON is not valid UTF-8',
    make: changePayload((text) => text.replace('null', '{"team":"café"}')),
  },
  {
    name: 'a tag with a payload over the limit',
    says: 'exceeds the limit of 1048576',
    make: changePayload((text) => text.replace('null', `"${'a'.repeat(1024 * 1024)}"`)),
  },
]
