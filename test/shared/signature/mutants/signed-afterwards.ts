import * as der from '#cli/crypto/der.ts'
import { exportSpki, signWith } from '#cli/emulators/sigstore/keys.ts'
import { createEnvelope, IN_TOTO } from '#cli/emulators/sigstore/log.ts'
import { ECDSA_SHA256 } from '#cli/emulators/x509.ts'
import { readDer } from '#shared/signature/der.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { nameConstraints, names, policies, requirePolicy } from '#test/fakes/constraints.ts'
import { mintSigner, SignerWorld } from '#test/fakes/fulcio.ts'
import { mintIntermediate, mintRoot } from '#test/fakes/pki.ts'
import { ARTIFACT, type BundleOptions, ISSUER, type Json, SUBJECT } from '#test/fakes/sigstore.ts'
import { readJson } from './mutate.ts'
import { findParts, type Target, toBytes, UNREADABLE } from './target.ts'

import {
  HEX,
  INTRUDER,
  KEYED,
  KEYLESS,
  key,
  makeBundle,
  OTHER,
  verifyImage,
  world,
} from './world.ts'

// A mutant of signed bytes fails at the signature. These are signed after the change, so they reach what is behind it.

function createStatementTarget(): Target {
  const readStatement = (options: BundleOptions) =>
    Buffer.from(
      readJson(makeBundle({ content: 'dsse', ...options })).dsseEnvelope.payload,
      'base64',
    )
  return {
    name: 'a statement that is signed afterwards',
    cases: 25,
    original: readStatement({}),
    donors: [readStatement(OTHER), readStatement({ predicateType: 'https://example.com/sbom' })],
    verify(statement) {
      const bundle = world.bundle({
        content: 'dsse',
        plainKey: true,
        signer: key,
        rekor: 'none',
        timestamps: [],
      })
      const signature = signWith(preAuthenticationEncoding(IN_TOTO, statement), key)
      return verifyImage(
        toBytes({ ...bundle, dsseEnvelope: createEnvelope(statement, signature) }),
        KEYED,
      )
    },
    readSigned(statement) {
      const { subject, predicateType } = readJson(statement)
      return [
        predicateType,
        subject.some((each: Json) => `${each?.digest?.sha256}`.toLowerCase() === HEX),
      ]
    },
    listCodes: () => [...UNREADABLE, 'JSON_INVALID'],
  }
}

function createEntryTarget(): Target {
  const bundle = world.bundle({ signer: key })
  const leaf = Buffer.from(bundle.verificationMaterial.certificate.rawBytes, 'base64')
  const signature = Buffer.from(bundle.messageSignature.signature, 'base64')
  const about = {
    signature,
    leaf,
    signer: key,
    payload: ARTIFACT,
    message: ARTIFACT,
    hash: 'sha256',
  }
  const readBody = (entry: Json) => Buffer.from(entry.canonicalizedBody, 'base64')
  const readFrom = (options: BundleOptions) =>
    readBody(world.bundle(options).verificationMaterial.tlogEntries[0])
  return {
    name: 'a log entry that the log signs afterwards',
    cases: 20,
    original: readBody(world.entry(about, {})),
    donors: [readFrom(OTHER), readFrom(INTRUDER)],
    verify(document) {
      const changeBody = (body: Json) => {
        body.toJSON = () => readJson(Buffer.from(document)) ?? null
      }
      const tlogEntries = [world.entry(about, { changeBody })]
      return verifyImage(
        toBytes({
          ...bundle,
          verificationMaterial: { ...bundle.verificationMaterial, tlogEntries },
        }),
      )
    },
    readSigned(body) {
      const { data, signature } = readJson(body).spec
      const pem = `${Buffer.from(signature.publicKey.content, 'base64')}`
      return [data.hash.value.toLowerCase(), signature.content, pem.replaceAll(/\s/g, '')]
    },
    listCodes: () => UNREADABLE,
  }
}

async function createCertificateTarget(): Promise<Target> {
  const policy = policies('1.2.3.4')
  const constraints = nameConstraints({
    permitted: [names.uri('.example.com')],
    excluded: [names.dns('example.org')],
  })
  const anchor = mintRoot()
  const issuer = mintIntermediate(anchor, { extra: [constraints, policy, requirePolicy(0)] })
  const mintLeaf = (options: object) => mintSigner({ issuer, more: [policy], ...options })
  const leaf = mintLeaf({})
  const readBody = ({ der: bytes }: typeof leaf) => readDer(readDer(bytes)![0]!.content)![0]!.whole
  const own = new SignerWorld(leaf)
  const bundle = own.bundle({ rekor: 'none' })
  const trust = await loadTrustedRoots(
    toBytes({ ...own.rootWith([issuer, anchor]), tlogs: [], ctlogs: [] }),
  )
  return {
    name: 'a certificate that its CA signs afterwards',
    cases: 40,
    original: readBody(leaf),
    donors: [
      mintLeaf({ names: names.uri('https://ci.example.com/intruder') }),
      mintLeaf({ oidcIssuer: 'https://intruder.example.com' }),
      mintLeaf({ keyName: 'intruder' }),
    ].map(readBody),
    async verify(body) {
      const signed = der.sequence(body, ECDSA_SHA256, der.bits(signWith(body, issuer.keys)))
      const certificate = { rawBytes: Buffer.from(signed).toString('base64') }
      const changed = {
        ...bundle,
        verificationMaterial: { ...bundle.verificationMaterial, certificate },
      }
      // The CA may have added a name, so the name that is shown may differ.
      return (await verifyImage(toBytes(changed), { ...KEYLESS, trust })) && 'verified'
    },
    readSigned: findParts(
      exportSpki(leaf.keys).subarray(-64),
      SUBJECT,
      ISSUER,
      '\x2b\x06\x01\x05\x05\x07\x03\x03',
    ),
    listCodes: () => UNREADABLE,
  }
}

export const SIGNED_AFTERWARDS: readonly Target[] = [
  createStatementTarget(),
  createEntryTarget(),
  await createCertificateTarget(),
]
