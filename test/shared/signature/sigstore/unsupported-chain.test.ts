import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { utf8 } from '#shared/bytes.ts'
import { verifyCertificateChain } from '#shared/signature/sigstore/certificate.ts'
import { Refusal } from '#shared/signature/sigstore/refusal.ts'
import { createCertificateSigner } from '#shared/signature/sigstore/trust.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { UnsupportedForm } from '#shared/signature/unsupported.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import {
  altNames,
  commonName,
  type Level,
  mintChain,
  names,
  permit,
  requirePolicy,
  VERSION_1,
} from '#test/fakes/constraints.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import { algorithm, extension, type Minted, NULL, pemOf, pssAlgorithm } from '#test/fakes/pki.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { AT } from './setup.ts'

type Chain = ReturnType<typeof mintChain>

const EMPTY_ROOT = { ...new SigstoreWorld().trustedRoot(), tlogs: [], ctlogs: [] }
const read = ({ der: bytes }: Minted) => parseCertificate(bytes)

/** The class and message of the refusal, or `verified`. The signature brings the intermediates. */
async function verify(where: string, { root, intermediates, leaf }: Chain): Promise<string> {
  const json = { ...EMPTY_ROOT, certificateAuthorities: [authorityOf([root])] }
  const roots = await loadTrustedRoots(utf8(JSON.stringify(json)))
  const signer =
    where === 'certChain'
      ? { certificate: await createCertificateSigner({ chain: pemOf(root) }) }
      : { identity: () => ({ isMatch: true }) }
  const expected = { trust: roots[0]!, roots, signer, now: AT }
  try {
    await verifyCertificateChain(read(leaf), intermediates.map(read), { times: [AT] }, expected)
    return 'verified'
  } catch (thrown) {
    if (thrown instanceof UnsupportedForm) return `unsupported: ${thrown.message}`
    if (!(thrown instanceof Refusal)) throw thrown
    return `refused: ${thrown.message}`
  }
}

const UNKNOWN = [extension('1.2.3', NULL, true)]
const SHA1: Level = { hash: 'sha1' }
const EXPIRED: Level = { validity: [new Date(AT - 9000), new Date(AT - 1000)] }
const SHOP = [permit(names.dns('shop.test'))]
const OUTSIDE = [altNames(names.dns('other.test'))]
const plain = (count: number) => Array<Level>(count).fill([])
/** Intermediates that all have the root's name, so that each could be the issuer of every other. */
const namesakes = (root: Level) =>
  mintChain(root, ...Array<Level>(8).fill({ subject: commonName('root') }), [])
const STRANGER: Level = { subject: commonName('stranger'), keyName: 'stranger' }
const IMPOSTOR: Level = { keyName: 'impostor' }
const underRoot = (chain: Chain): Chain => ({ ...chain, root: mintChain([], []).root })

describe.each(['certChain', 'trusted root'])('a chain to a %s', (where) => {
  test.each<[string, Level[], string]>([
    ['a critical extension in the leaf', [[], UNKNOWN], 'CN=leaf has the critical extension 1.2.3'],
    ['one in an intermediate', [[], UNKNOWN, []], 'CN=ca 1 has the critical extension 1.2.3'],
    ['one in the root', [UNKNOWN, []], 'CN=root has the critical extension 1.2.3'],
    ['SHA-1 on the leaf', [[], SHA1], 'CN=leaf is signed with ECDSA and SHA-1'],
    ['SHA-1 on an intermediate', [[], SHA1, []], 'CN=ca 1 is signed with ECDSA and SHA-1'],
    [
      'DSA',
      [[], { writeAlgorithm: algorithm('2.16.840.1.101.3.4.3.2') }],
      'CN=leaf is signed with DSA and SHA-256',
    ],
    [
      'ML-DSA',
      [[], { writeAlgorithm: algorithm('2.16.840.1.101.3.4.3.18') }],
      'CN=leaf is signed with ML-DSA-65',
    ],
    [
      'a short PSS salt',
      [[], { writeAlgorithm: pssAlgorithm('sha256', 'sha256', 20) }],
      'CN=leaf is signed with RSA-PSS and unusual parameters',
    ],
    [
      'a broken algorithm in an intermediate',
      [[], { writeAlgorithm: der.sequence(NULL) }, []],
      'CN=ca 1 is signed with a malformed algorithm identifier',
    ],
    [
      'a short key in the root',
      [{ spec: 'RSA 1024', keyName: '' }, []],
      'CN=root has a key that is not supported (public key: found an RSA key of 1024 bits',
    ],
    [
      'a short key in an intermediate',
      [[], { spec: 'RSA 1024', keyName: '' }, []],
      'CN=ca 1 has a key that is not supported',
    ],
    [
      'a constraint on otherNames',
      [[permit(names.other('1.2.3'))], [altNames(names.other('1.2.3'))]],
      'the otherName 1.2.3 of CN=leaf cannot be compared with the name constraints of CN=root',
    ],
    ['a root of version 1', [VERSION_1, []], 'CN=root has no extensions that mark it as a CA'],
    ['eleven certificates', plain(11), 'the chain of CN=leaf has more than 10 certificates'],
  ])('is unsupported with %s', async (_, levels, cause) => {
    expect(await verify(where, mintChain(...levels))).toContain(
      `unsupported: certificate cannot be verified: ${cause}`,
    )
  })

  test('is unsupported if it takes too many signature checks', async () => {
    expect(await verify(where, namesakes([]))).toMatch(
      /^unsupported: .*the chain of CN=leaf needs more than 30 signature checks/,
    )
  })

  test.each<[string, Chain, string]>([
    [
      'SHA-1 under another CA',
      underRoot(mintChain(STRANGER, SHA1, SHA1)),
      'CN=stranger is unknown',
    ],
    [
      'a critical extension under another CA',
      underRoot(mintChain(STRANGER, UNKNOWN)),
      'CN=stranger is unknown',
    ],
    ['many certificates of another CA', underRoot(mintChain(STRANGER, ...plain(10))), 'is unknown'],
    [
      'a tangle that never names the CA',
      { ...namesakes([]), root: mintChain(STRANGER, []).root },
      'is not trusted',
    ],
    ['a critical extension and a wrong signature', underRoot(mintChain(IMPOSTOR, UNKNOWN)), ''],
    ['SHA-1 below a wrong signature', underRoot(mintChain(IMPOSTOR, [], SHA1)), ''],
    [
      'SHA-1 and a violated name constraint',
      mintChain(SHOP, SHA1, OUTSIDE),
      'violates the name constraints of CN=root',
    ],
    [
      'a critical extension and an unmet policy constraint',
      mintChain([], [requirePolicy(0)], UNKNOWN),
      'the policy constraints of CN=ca 1',
    ],
    ['SHA-1 under an expired CA', mintChain([], EXPIRED, SHA1), 'its authority was not valid'],
    [
      'an intermediate of version 1',
      mintChain([], VERSION_1, []),
      'is not a certificate authority',
    ],
    ['SHA-1 under no CA', mintChain([], { ca: null }, SHA1), 'is not a certificate authority'],
  ])('is refused with %s', async (_, chain, cause) => {
    expect(await verify(where, chain)).toMatch(
      new RegExp(`^refused: (?=.*${cause})certificate is not trusted: `),
    )
  })

  const twinOf = (level: Level) => mintChain([], level, OUTSIDE).intermediates

  test.each<[string, Minted[]]>([
    ['a name constraint that is violated', twinOf(SHOP)],
    ['a policy constraint that is not met', twinOf([requirePolicy(0)])],
    ['an unknown critical extension', twinOf(UNKNOWN)],
    ['a short key', twinOf({ spec: 'RSA 1024', keyName: '' })],
    ['an end in the past', twinOf(EXPIRED)],
    ['SHA-1, more often than the limit', Array.from({ length: 31 }, () => twinOf(SHA1)).flat()],
  ])('is verified beside a twin of its intermediate with %s', async (_, twins) => {
    const good = mintChain([], [], OUTSIDE)
    const intermediates = [...twins, ...good.intermediates]
    expect(await verify(where, { ...good, intermediates })).toBe('verified')
  })

  test('is unsupported, not refused, if only one of two chains violates a constraint', async () => {
    const chain = mintChain([], SHOP, OUTSIDE)
    const intermediates = [...chain.intermediates, ...twinOf(UNKNOWN)]
    expect(await verify(where, { ...chain, intermediates })).toMatch(/^unsupported: /)
  })

  test.each<[string, Level[]]>([
    ['a root that signed itself with SHA-1', [SHA1, []]],
    ['ten certificates', plain(10)],
    [
      'a renewed key, which does not count towards the path length',
      [{ ca: { pathLength: 0 } }, { subject: commonName('root') }, []],
    ],
  ])('is verified with %s', async (_, levels) => {
    expect(await verify(where, mintChain(...levels))).toBe('verified')
  })
})
