import { constants, sign } from 'node:crypto'
import { exportSpki, newPair, type Pair, signWith } from '#cli/emulators/sigstore/keys.ts'
import { createEnvelope } from '#cli/emulators/sigstore/log.ts'
import { type Bytes, fromBase64, toBase64, toHex, utf8 } from '#shared/bytes.ts'
import type { LayerEvidence, SignedContent } from '#shared/signature/content.ts'
import { IN_TOTO, preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { checkSigstore } from '#shared/signature/sigstore/attestor.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import type { BundleVerdict, SigstoreSigner } from '#shared/signature/sigstore/types.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { keysOf, pemOf } from '#test/fakes/pki.ts'
import {
  type BundleOptions,
  type Json,
  type LeafOptions,
  SigstoreWorld,
} from '#test/fakes/sigstore.ts'
import { AT, IDENTITY } from './setup.ts'

export const world = new SigstoreWorld()
export const ROOT: SigstoreTrust = { root: JSON.stringify(world.trustedRoot()) }
const LATER = AT + 1e12
export const P256 = newPair()

/** A `.sig` layer's payload, or an `.att` layer's statement. */
export const PAYLOAD = utf8('{"critical":{},"optional":null}')
export const STATEMENT = utf8(
  '{"_type":"https://in-toto.io/Statement/v0.1","predicateType":"https://example.com/a","predicate":{}}',
)

export interface Setup {
  /** Of what kind the layer is. */
  att?: boolean
  signer?: Pair
  hash?: 'sha256' | 'sha384' | 'sha512'
  pss?: boolean
  leaf?: LeafOptions
  /** No certificate: by a plain key. */
  plainKey?: boolean
  kind?: string
  changeBody?: BundleOptions['changeBody']
  integratedTime?: number
  rekor?: 'v1' | 'unknown' | 'none'
  /** Seconds. */
  timestamp?: number
  stamped?: Uint8Array
  /** Changes the annotations afterwards. */
  change?: (layer: Mutable) => void
  /** Changes the log's promise afterwards. */
  changePromise?: (promise: Json) => void
  trust?: SigstoreTrust
  by?: (signer: Pair) => Promise<SigstoreSigner>
  now?: number
}

type Mutable = { -readonly [K in keyof LayerEvidence]: LayerEvidence[K] }

export const byIdentity = async (): Promise<SigstoreSigner> => ({
  identity: await createIdentityMatcher([IDENTITY]),
})
const byKey = async (pair: Pair): Promise<SigstoreSigner> => {
  const spki = exportSpki(pair) as Bytes
  return { key: await importVerifyingKey(spki), spki }
}

function contentOf(setup: Setup): SignedContent {
  const { att = false, signer = newPair(), hash = 'sha256', rekor = 'v1' } = setup
  const message = att ? preAuthenticationEncoding(IN_TOTO, STATEMENT) : PAYLOAD
  const signature = setup.pss ? signPss(message, signer) : signWith(message, signer, hash)
  const leaf = setup.plainKey ? undefined : world.leaf(signer, setup.leaf)
  const stamped = att ? utf8(JSON.stringify(createEnvelope(STATEMENT, signature))) : signature
  const layer: Mutable = { stamped: stamped as Bytes }
  if (leaf !== undefined) layer.certificate = pemOf({ der: leaf as Bytes })
  if (rekor !== 'none') {
    const about = { signature, leaf, signer, payload: att ? STATEMENT : message, message, hash }
    const kind = setup.kind ?? (att ? 'dsse 0.0.1' : 'hashedrekord 0.0.1')
    const { changeBody, integratedTime } = setup
    const entry = world.entry(about, {
      rekor,
      kind,
      ...(changeBody && { changeBody }),
      ...(integratedTime && { integratedTime }),
    }) as Json
    const promise = promiseOf(entry)
    setup.changePromise?.(promise)
    layer.bundle = JSON.stringify(promise)
  }
  if (setup.timestamp !== undefined) {
    const response = world.timestamp(setup.stamped ?? stamped, setup.timestamp)
    layer.timestamp = JSON.stringify({ SignedRFC3161Timestamp: toBase64(response) })
  }
  setup.change?.(layer)
  return {
    message: message as Bytes,
    signature: signature as Bytes,
    layer,
    ...(att && { statement: STATEMENT as Bytes }),
  }
}

export async function judge(setup: Setup): Promise<BundleVerdict> {
  const { signer = newPair(), by = setup.plainKey ? byKey : byIdentity } = setup
  const content = contentOf({ ...setup, signer })
  return checkSigstore(
    content,
    await by(signer),
    await createTrust(setup.trust ?? ROOT),
    setup.now ?? LATER,
  )
}

/** The form cosign keeps a promise in. */
function promiseOf(entry: Json): Json {
  return {
    SignedEntryTimestamp: entry.inclusionPromise.signedEntryTimestamp,
    Payload: {
      body: entry.canonicalizedBody,
      integratedTime: Number(entry.integratedTime),
      logIndex: Number(entry.logIndex),
      logID: toHex(fromBase64(entry.logId.keyId) as Bytes),
    },
  }
}

const signPss = (message: Uint8Array, { privateKey }: Pair) =>
  new Uint8Array(
    sign('sha256', message, {
      key: privateKey,
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: 32,
    }),
  )
export const GITHUB: SigstoreTrust = {
  root: JSON.stringify({ ...world.trustedRoot(), tlogs: [], ctlogs: [] }),
}
export const IGNORING: SigstoreTrust = { ...ROOT, ignoreTlog: true }
export const RSA = keysOf('RSA 2048')
