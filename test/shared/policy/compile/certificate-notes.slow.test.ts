import { describe, expect, test } from 'vitest'
import {
  altNames,
  type Level,
  mintChain,
  names,
  permit,
  policyConstraints,
  VERSION_1,
} from '#test/fakes/constraints.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import { extension, mint, NULL, pemOf } from '#test/fakes/pki.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { load, PEM, policyDocument } from '../documents.ts'

const UNKNOWN = [extension('1.2.3', NULL, true)]
const SHA1: Level = { hash: 'sha1' }
const WEAK: Level = { spec: 'RSA 1024', keyName: '' }
const SHOP = [permit(names.dns('shop.test'))]
const ROOT = new SigstoreWorld().trustedRoot()
const ctlog = { insecureIgnoreTlog: true, insecureIgnoreSCT: true }
const identities = [{ issuer: 'https://issuer.example.com', subject: 'me' }]

/** The CAs of these levels, with the root last. */
function mintAuthorities(levels: Level[]) {
  const { root, intermediates } = mintChain(...levels, [])
  return [...intermediates.toReversed(), root]
}

const pem = (...levels: Level[]) => mintAuthorities(levels).map(pemOf).join('')
const leafPem = (...levels: Level[]) => pemOf(mintChain(...levels).leaf)
const byCertificate = (certificate: object) => ({ cosign: { certificate, ctlog } })
const byChain = (...levels: Level[]) => byCertificate({ certChain: { value: pem(...levels) } })
const pinned = (...levels: Level[]) =>
  byCertificate({
    cert: { value: leafPem(...levels) },
    certChain: { value: pem(...levels.slice(0, -1)) },
  })
const rootWith = (key: string, ...levels: Level[]) => ({
  value: JSON.stringify({ ...ROOT, [key]: [authorityOf(mintAuthorities(levels))] }),
})
const keyless = (trustedRoot: object) => ({ cosign: { keyless: { identities }, trustedRoot } })
const underRoots = (roots: string) => ({ cosign: { keyless: { identities, roots }, ctlog } })
const stamped = (tsaCertChain: string) => ({
  cosign: { key: { data: PEM }, ctlog: { ...ctlog, tsaCertChain } },
})
const notary = (certs: string, tsaCerts?: string) => ({
  notary: { certs: { value: certs }, ...(tsaCerts && { tsaCerts: { value: tsaCerts } }) },
})

async function lint(attestor: object) {
  const attestors = [{ name: 'release', ...attestor }]
  const { errors, warnings } = await load([policyDocument({ attestors })])
  const show = ({ path, message }: { path: string; message: string }) =>
    `${path.replace(/^spec\.attestors\[0\]\.(cosign|notary)\./, '')}: ${message}`
  return {
    errors: errors.map(show),
    warnings: warnings.map(show).filter((each) => each.includes('can verify no')),
  }
}

describe('a policy loads with a warning', () => {
  test.each<[string, object, string]>([
    [
      'for a short key in certChain',
      byChain(WEAK, []),
      'certificate.certChain.value: CN=root has a key that is not supported (public key: found an RSA key of 1024 bits, expected 2048 to 8192), so policy must-sign can verify no signature that depends on it: replace it with one that has an ECDSA P-256 or RSA 3072 key',
    ],
    [
      'for SHA-1 on an intermediate',
      byChain([], SHA1),
      'certificate.certChain.value: CN=ca 1 is signed with ECDSA and SHA-1, which is not supported, so policy must-sign can verify no signature that depends on it: have it reissued with ECDSA or RSA, and SHA-256',
    ],
    [
      'for a critical extension in certChain',
      byChain(UNKNOWN),
      'certificate.certChain.value: CN=root has the critical extension 1.2.3',
    ],
    ['for a root of version 1', byChain(VERSION_1), 'certChain.value: CN=root has no extensions'],
    [
      'for malformed name constraints',
      byChain([extension('2.5.29.30', NULL)]),
      'certificate.certChain.value: extension 2.5.29.30 of CN=root cannot be read',
    ],
    [
      'for a critical extension in cert',
      pinned([], UNKNOWN),
      'certificate.cert.value: CN=leaf has the critical extension 1.2.3',
    ],
    [
      'for a cert that lacks a required policy',
      pinned([], [policyConstraints({ require: 0 }, false)], []),
      'certificate.cert.value: the policy constraints of CN=ca 1 require an explicit policy',
    ],
    [
      'for SHA-1 on a cert whose chain is an expression',
      byCertificate({ cert: { value: leafPem([], SHA1) }, certChain: { expression: "'pem'" } }),
      'certificate.cert.value: CN=leaf is signed with ECDSA and SHA-1',
    ],
    [
      'for a CA of an inline trusted root',
      keyless(rootWith('certificateAuthorities', [], SHA1)),
      'trustedRoot.value: CN=ca 1 is signed with ECDSA and SHA-1',
    ],
    [
      'for a timestamp authority of an inline trusted root',
      keyless(rootWith('timestampAuthorities', UNKNOWN)),
      'trustedRoot.value: CN=root has the critical extension 1.2.3',
    ],
    [
      'for the pinned certificate of a timestamp authority',
      stamped(leafPem([], WEAK) + pem([])),
      'ctlog.tsaCertChain: CN=leaf has a key that is not supported',
    ],
    ['for a short key in Notary', notary(pem(WEAK)), 'certs.value: CN=root has a key that is not'],
    ['for SHA-1 on a Notary root', notary(pem(SHA1)), 'certs.value: CN=root is signed with ECDSA'],
    [
      'for a signing key that Notary does not allow',
      notary(pemOf(mint({ spec: 'Ed25519' }))),
      'CN=signer has an Ed25519 key, which Notary does not allow',
    ],
    [
      'for a short key in tsaCerts',
      notary(pem([]), pem(WEAK)),
      'tsaCerts.value: CN=root has a key that is not supported',
    ],
  ])('%s', async (_, attestor, warning) => {
    expect(await lint(attestor)).toEqual({
      errors: [],
      warnings: [expect.stringContaining(warning)],
    })
  })
})

describe('a policy loads without a warning', () => {
  test.each<[string, object]>([
    ['for name constraints', byChain([], SHOP)],
    ['for name constraints in keyless roots', underRoots(pem(SHOP))],
    ['for a cert within them', pinned(SHOP, [altNames(names.dns('shop.test'))])],
    ['for SHA-1 on a root', byChain(SHA1, [])],
    [
      'for SHA-1 on an intermediate that is the anchor',
      byCertificate({ certChain: { value: pemOf(mintAuthorities([[], SHA1])[0]!) } }),
    ],
    [
      'for a cert that is used only as a key',
      byCertificate({ cert: { value: leafPem([], { ...SHA1, extra: UNKNOWN }) } }),
    ],
    [
      'for a CA of a trusted root, which a key does not use',
      { cosign: { key: { data: PEM }, trustedRoot: rootWith('certificateAuthorities', WEAK) } },
    ],
    ['for extensions that Notary ignores', notary(pem(UNKNOWN), pem(UNKNOWN))],
    ['for SHA-1 on a root in tsaCerts', notary(pem([]), pem(SHA1))],
    ['for certificates from an expression', { notary: { certs: { expression: "'pem'" } } }],
  ])('%s', async (_, attestor) => {
    expect(await lint(attestor)).toEqual({ errors: [], warnings: [] })
  })
})

describe('a policy is refused with the cause, and no warning', () => {
  test.each<[string, object, string]>([
    ['for a short key in cert', pinned([], WEAK), 'found an RSA key of 1024 bits'],
    ['for SHA-1 on a cert', pinned([], SHA1), 'CN=leaf is signed with ECDSA and SHA-1'],
    [
      'for a cert outside the name constraints',
      pinned(SHOP, [altNames(names.dns('other.test'))]),
      'violates the name constraints of CN=root',
    ],
    ['for keyless roots', underRoots(pem(UNKNOWN)), 'CN=root has the critical extension 1.2.3'],
    [
      'for the chain of a pinned timestamp authority',
      stamped(leafPem([], SHA1) + pem([])),
      'CN=leaf is signed with ECDSA and SHA-1',
    ],
  ])('%s', async (_, attestor, error) => {
    expect(await lint(attestor)).toEqual({ errors: [expect.stringContaining(error)], warnings: [] })
  })
})
