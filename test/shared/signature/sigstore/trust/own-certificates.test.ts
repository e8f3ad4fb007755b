import { describe, expect, test } from 'vitest'
import { newPair } from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { createCertificateSigner, createTrust } from '#shared/signature/sigstore/trust.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { mintSigner } from '#test/fakes/fulcio.ts'
import {
  type CertificateOptions,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  pemOf,
} from '#test/fakes/pki.ts'
import { ARTIFACT, type BundleOptions, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { AT, UNWITNESSED as NO_TIME, notSupported, refused } from '../setup.ts'
import { keyPem, pems } from './setup.ts'

const pki = mintRoot()
const between = mintIntermediate(pki)
const signerOf = (options: Partial<CertificateOptions> = {}) =>
  mintSigner({ issuer: between, oidcIssuer: null, subject: NOTARY_NAME('builder'), ...options })
const builder = signerOf()

class OwnWorld extends SigstoreWorld {
  readonly own: Minted
  constructor(own: Minted) {
    super()
    this.own = own
  }
  override leaf(): Uint8Array {
    return this.own.der
  }
}

interface OwnSetup {
  policy: { certificate?: string; chain?: string }
  own?: Minted
  trust?: (world: SigstoreWorld) => SigstoreTrust
  bundle?: BundleOptions
  now?: number
}

const UNWITNESSED = () => ({ ignoreTlog: true, ignoreSct: true })

async function judgeOwn({
  policy,
  own = builder,
  trust = UNWITNESSED,
  bundle,
  now = AT,
}: OwnSetup) {
  const place = new OwnWorld(own)
  const document = place.bundle({ rekor: 'none', timestamps: [], signer: own.keys, ...bundle })
  return verifyBundle(utf8(JSON.stringify(document)), {
    artifact: { bytes: ARTIFACT as Bytes },
    trust: await createTrust(trust(place)),
    signer: { certificate: await createCertificateSigner(policy) },
    now,
  })
}

const CHAIN = pems([between, pki])
const later = new Date(AT + 60_000)
const brief = signerOf({ validity: [new Date(AT - 60_000), later] })

describe('own certificates are verified', () => {
  const logged = (place: SigstoreWorld) => ({ rekorPubKey: keyPem(place.rekor) })
  test.each<{ name: string } & OwnSetup>([
    { name: 'by a chain that signatures bring the certificate for', policy: { chain: CHAIN } },
    {
      name: 'by a root alone, for what it issued itself',
      policy: { chain: pemOf(pki) },
      own: mintSigner({ issuer: pki, oidcIssuer: null }),
    },
    { name: 'by an authority that is no root', policy: { chain: pemOf(between) } },
    {
      name: 'by one certificate with its chain',
      policy: { certificate: pemOf(builder), chain: CHAIN },
    },
    {
      name: 'by one certificate with a chain that begins with it',
      policy: { certificate: pemOf(builder), chain: pemOf(builder) + CHAIN },
    },
    { name: 'by one certificate alone', policy: { certificate: pemOf(builder) } },
    {
      name: 'by one certificate alone, long after it ended',
      policy: { certificate: pemOf(brief) },
      own: brief,
      now: AT + 1e12,
    },
    { name: 'in base64', policy: { certificate: btoa(pemOf(builder)), chain: btoa(CHAIN) } },
    { name: 'without a purpose', policy: { chain: CHAIN }, own: signerOf({ purposes: null }) },
    {
      name: 'for every purpose',
      policy: { chain: CHAIN },
      own: signerOf({ purposes: ['2.5.29.37.0'] }),
    },
    { name: 'of RSA', policy: { chain: CHAIN }, own: signerOf({ spec: 'RSA 2048' }) },
    {
      name: 'seen by a log while they were valid',
      policy: { chain: CHAIN },
      own: brief,
      trust: (place) => ({ ...logged(place), ignoreSct: true }),
      bundle: { rekor: 'v1' },
      now: AT + 1e12,
    },
    {
      name: 'one pinned certificate, seen by a log',
      policy: { certificate: pemOf(builder) },
      trust: logged,
      bundle: { rekor: 'v1' },
    },
    {
      name: 'one pinned certificate, of which the log has the key',
      policy: { certificate: pemOf(builder) },
      trust: logged,
      bundle: { rekor: 'v1', plainKey: true },
    },
    { name: 'in their last second', policy: { chain: CHAIN }, own: brief, now: later.getTime() },
  ])('$name', async (setup) => {
    expect(await judgeOwn(setup)).toMatchObject({ status: 'verified' })
  })

  test('and the result names the signer and its issuer', async () => {
    expect(await judgeOwn({ policy: { chain: CHAIN } })).toMatchObject({
      signer:
        'C=US, ST=WA, O=Example, CN=builder, https://ci.example.com/shop/api/release.yml@refs/heads/main (C=US, ST=WA, O=Example, CN=intermediate)',
    })
  })
})

test('a CA that signs images itself is not supported, unless it is a stranger', async () => {
  const own = signerOf({ ca: {} })
  const stranger = mintRoot({ keyName: 'other', subject: NOTARY_NAME('other') })
  expect(await judgeOwn({ policy: { chain: CHAIN }, own })).toMatchObject(
    notSupported('certificate is a CA certificate, expected a leaf'),
  )
  expect(await judgeOwn({ policy: { chain: pemOf(stranger) }, own })).toMatchObject({
    status: 'rejected',
  })
})

describe('own certificates are rejected', () => {
  const other = mintRoot({ keyName: 'other', subject: NOTARY_NAME('other') })
  test.each<{ name: string; reason: string } & OwnSetup>([
    {
      name: 'by a chain to another root',
      policy: { chain: pemOf(other) },
      reason: `certificate is not trusted: ${SIGNATURE_SAYS.unknownIssuer('C=US, ST=WA, O=Example, CN=intermediate')}, or it is from another authority`,
    },
    {
      name: 'by one certificate when another signed',
      policy: { certificate: pemOf(signerOf({ keyName: 'x' })), chain: CHAIN },
      reason: 'signature does not verify under the key of the signer',
    },
    {
      name: 'a second after they ended',
      policy: { chain: CHAIN },
      own: brief,
      now: later.getTime() + 1000,
      reason: `${SIGNATURE_SAYS.expired('2025-06-15T15:07:40.000Z')}: it has no timestamp, and no time signed by a trusted log`,
    },
    {
      name: 'when their authority had ended',
      policy: {
        chain: pems([
          mintIntermediate(pki, { validity: [new Date(AT - 9000), new Date(AT - 1000)] }),
          pki,
        ]),
      },
      reason: `certificate is not trusted: its authority is not valid now, and ${NO_TIME}`,
    },
    {
      name: 'for web servers',
      policy: { chain: CHAIN },
      own: signerOf({ purposes: ['1.3.6.1.5.5.7.3.1'] }),
      reason: 'certificate is not for code signing',
    },
    {
      name: 'where the signature brings none',
      policy: { chain: CHAIN },
      bundle: { plainKey: true },
      reason: 'signature has no signing certificate',
    },
    {
      name: 'that no log has seen when one is asked for',
      policy: { chain: CHAIN },
      trust: (place) => ({ rekorPubKey: keyPem(place.rekor) }),
      reason:
        'found in 0 trusted transparency logs, expected 1; if this signer uses no log, set ctlog.insecureIgnoreTlog: true in its attestor',
    },
    {
      name: 'that no certificate log has seen when the trust names one',
      policy: { chain: CHAIN },
      trust: (place) => ({ root: JSON.stringify(place.trustedRoot()) }),
      bundle: { rekor: 'v1' },
      reason: 'certificate is not trusted: seen by 0 known certificate logs, expected 1',
    },
    {
      name: 'if the log entry has another certificate than the pinned one',
      policy: { certificate: pemOf(builder) },
      trust: (place) => ({ rekorPubKey: keyPem(place.rekor) }),
      bundle: {
        rekor: 'v1',
        changeBody: (body) => {
          body.spec.signature.publicKey.content = btoa(pemOf(signerOf({ keyName: 'x' })))
        },
      },
      reason: 'log entry is for a different key',
    },
  ])('$name', async ({ name: _, reason, ...setup }) => {
    expect(await judgeOwn(setup)).toEqual(refused(reason))
  })

  test.each<{ name: string; policy: OwnSetup['policy']; says: string }>([
    { name: 'nothing', policy: {}, says: 'certificate: no certificate' },
    {
      name: 'no certificate',
      policy: { certificate: 'x' },
      says: 'certificate.cert: no certificate',
    },
    {
      name: 'a public key',
      policy: { certificate: keyPem(newPair()) },
      says: 'certificate.cert: certificates: found a PEM block that is not a certificate',
    },
    {
      name: 'an unsupported key',
      policy: { certificate: pemOf(mint({ spec: 'RSA 1024' })) },
      says: 'certificate.cert: public key: found an RSA key of 1024 bits',
    },
    {
      name: 'twelve certificates',
      policy: { chain: pems(Array.from({ length: 12 }, () => between)) },
      says: 'certificate.certChain: certificate chain too long (12), maximum allowed is 11',
    },
    {
      name: 'a chain of the certificate alone',
      policy: { certificate: pemOf(builder), chain: pemOf(builder) },
      says: 'certificate.certChain: no CA certificate',
    },
    {
      name: 'a chain of another',
      policy: { certificate: pemOf(builder), chain: pemOf(other) },
      says: 'certificate.cert: a certificate that does not chain to certChain',
    },
  ])('when the policy loads: $name', async ({ policy, says }) => {
    const made = createCertificateSigner(policy)
    await expect(made).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
    await expect(made).rejects.toThrow(says)
  })
})
