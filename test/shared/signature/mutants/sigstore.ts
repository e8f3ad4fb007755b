import { toPem } from '#cli/crypto/pem.ts'
import { keylessSigner, layerAnnotations } from '#cli/emulators/publish/evidence.ts'
import { exportSpki, newPair } from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { checkSigstore } from '#shared/signature/sigstore/attestor.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import {
  type BundleOptions,
  type Json,
  SIGNED_AT,
  type SigstoreWorld,
} from '#test/fakes/sigstore.ts'
import { readJson } from './mutate.ts'
import { type Target, toBytes, UNREADABLE } from './target.ts'

import {
  conclude,
  foreign,
  INTRUDER,
  KEYED,
  KEYLESS,
  key,
  makeBundle,
  OTHER,
  ROOT,
  verifyImage,
  world,
} from './world.ts'

/** A document may be called that of an unknown log only if it names one, in an entry or in its certificate. */
function listCodesBy(original: Buffer, readLogs: (json: Json) => unknown): Target['listCodes'] {
  const describe = (document: Buffer) => JSON.stringify(readLogs(readJson(document)))
  return (document) => [
    ...UNREADABLE,
    'JSON_INVALID',
    ...(describe(document) === describe(original) ? [] : ['SIGNATURE_LOG_UNKNOWN' as const]),
  ]
}

function createBundleTarget(name: string, options: BundleOptions, expected = KEYLESS): Target {
  const original = makeBundle(options)
  const logged = readJson(original).verificationMaterial.tlogEntries[0]?.canonicalizedBody
  return {
    name: `a bundle of ${name}`,
    cases: 30,
    original,
    donors: [
      makeBundle({ ...options, ...OTHER }),
      makeBundle({ ...options, ...INTRUDER, signer: newPair() }),
      ...(logged ? [makeBundle(options, foreign)] : []),
    ],
    verify: (bundle) => verifyImage(bundle, expected),
    readSigned(bundle) {
      const {
        dsseEnvelope: envelope,
        messageSignature: message,
        verificationMaterial,
      } = readJson(bundle)
      const { certificate, tlogEntries } = verificationMaterial
      return {
        content: [envelope?.payloadType, envelope?.payload, message?.messageDigest.digest],
        signature: envelope?.signatures[0].sig ?? message.signature,
        certificate: logged && certificate.rawBytes,
        // Entries of unknown logs may stand beside the one that counts.
        isLogged: logged && tlogEntries.some((entry: Json) => entry.canonicalizedBody === logged),
      }
    },
    listCodes: listCodesBy(original, (json) => [
      json?.verificationMaterial?.certificate,
      json?.verificationMaterial?.tlogEntries?.map?.((entry: Json) => entry?.logId),
    ]),
  }
}

const PAYLOAD = utf8('{"critical":{},"optional":null}') as Bytes

/** The annotations of a layer in the tag layout, and its signature, as one JSON object. */
async function makeLayer(
  by: SigstoreWorld,
  options: Parameters<typeof keylessSigner>[1],
  message = PAYLOAD,
) {
  const signer = keylessSigner(by, options)
  const signature = await signer.sign(message)
  const annotations = layerAnnotations(signer, { signature, message, stamped: signature })
  const named = Object.entries(annotations).map(([name, text]) => [
    name.replace(/.*\/(rfc3161)?/, ''),
    text,
  ])
  const chain = toPem('CERTIFICATE', by.caCertificate)
  return toBytes({
    ...Object.fromEntries(named),
    chain,
    signature: Buffer.from(signature).toString('base64'),
  })
}

async function createLayerTarget(): Promise<Target> {
  const options = { timestamp: SIGNED_AT }
  const original = await makeLayer(world, options)
  const readEntry = (json: Json) => readJson(Buffer.from(`${json?.bundle}`))?.Payload
  const readBase64 = (text: string) => Buffer.from(text, 'base64').toString('base64')
  return {
    name: 'the annotations of a layer',
    cases: 40,
    original,
    donors: await Promise.all([
      makeLayer(world, options, OTHER.artifact as Bytes),
      makeLayer(world, { ...options, ...INTRUDER }),
      makeLayer(foreign, options),
    ]),
    async verify(document) {
      // An annotation is always a string, and the registry's manifest has a parser of its own.
      const texts = Object.entries(readJson(Buffer.from(document)) ?? {}).filter(
        ([, text]) => typeof text === 'string',
      )
      const { signature: base64 = '', ...annotations } = Object.fromEntries(texts) as Record<
        string,
        string
      >
      const signature = new Uint8Array(Buffer.from(base64, 'base64'))
      const content = { message: PAYLOAD, signature, layer: { ...annotations, stamped: signature } }
      return conclude(await checkSigstore(content, KEYLESS.signer, KEYLESS.trust, KEYLESS.now))
    },
    readSigned(document) {
      const json = readJson(document)
      const [, certificate = ''] =
        /-----BEGIN CERTIFICATE-----([^-]*)-----END/.exec(json.certificate) ?? []
      const { body, integratedTime } = readEntry(json)
      return [readBase64(json.signature), readBase64(certificate), body, Number(integratedTime)]
    },
    listCodes: listCodesBy(original, (json) => [json?.certificate, readEntry(json)?.logID]),
  }
}

function createRootTarget(): Target {
  const bundle = makeBundle({})
  const holds = (list: Json, pair: typeof key) =>
    (JSON.stringify(list).match(/[\w+/=]{40,}/g) ?? []).some((text) =>
      Buffer.from(text, 'base64').includes(Buffer.from(exportSpki(pair))),
    )
  return {
    name: 'a trusted root',
    cases: 20,
    original: ROOT,
    donors: [toBytes(foreign.trustedRoot())],
    verify: async (root) =>
      verifyImage(bundle, { ...KEYLESS, trust: await loadTrustedRoots(root) }),
    readSigned(root) {
      const { certificateAuthorities, tlogs } = readJson(root)
      return [holds(certificateAuthorities, world.ca), holds(tlogs, world.rekor)]
    },
    listCodes: () => ['CONFIG_INVALID', 'SIGNATURE_LOG_UNKNOWN', 'SIGNATURE_UNSUPPORTED'],
  }
}

export const SIGSTORE_TARGETS: readonly Target[] = [
  createBundleTarget('a message in Rekor v1', {}),
  createBundleTarget('an envelope in Rekor v1', { content: 'dsse' }),
  createBundleTarget('an envelope in Rekor v2, with a timestamp', { content: 'dsse', rekor: 'v2' }),
  createBundleTarget(
    'an envelope by a key, in no log',
    { content: 'dsse', plainKey: true, signer: key, rekor: 'none', timestamps: [] },
    KEYED,
  ),
  await createLayerTarget(),
  createRootTarget(),
]
