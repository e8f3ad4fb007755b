import { describe, expect, test } from 'vitest'
import { toBase64 } from '#shared/bytes.ts'
import { names, permit } from '#test/fakes/constraints.ts'
import { authorityOf, mintSigner, type SignerOptions, SignerWorld } from '#test/fakes/fulcio.ts'
import {
  type CertificateOptions,
  CODE_SIGNING,
  type Minted,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
} from '#test/fakes/pki.ts'
import { type Json, SUBJECT } from '#test/fakes/sigstore.ts'
import { AT, judgeBundle, notSupported, refused } from './setup.ts'

const day = (text: string) => new Date(`${text}T00:00:00Z`)
const secondsOf = (shift: number) => new Date(AT + shift * 1000)
const NO_SCT = { thresholds: { certificateLogs: 0 } }
const NAME = 'C=US, ST=WA, O=Example, CN='
const NOBODY = refused('certificate is not trusted: no trusted authority issued it')
const UNTIMELY = refused(
  'certificate is not trusted: its authority was not valid when the signature was made',
)

interface Shape {
  root?: CertificateOptions
  intermediate?: CertificateOptions
  signer?: Partial<SignerOptions>
}

/** A signer under an intermediate under a root. */
function threeOf({ root, intermediate, signer }: Shape = {}) {
  const anchor = mintRoot(root)
  const middle = mintIntermediate(anchor, intermediate)
  const world = new SignerWorld(mintSigner({ issuer: middle, ...signer }))
  return { anchor, middle, world }
}

const judge = (shape: Shape) => {
  const { anchor, middle, world } = threeOf(shape)
  return judgeBundle(world.bundle(), world.rootWith([middle, anchor]), NO_SCT)
}

describe('a chain is verified', () => {
  test.each<{ name: string; shape: Shape }>([
    { name: 'through an intermediate', shape: {} },
    {
      name: 'within name constraints',
      shape: { intermediate: { extra: [permit(names.uri('.example.com'))] } },
    },
    {
      name: 'of P-384 and SHA-384, as Fulcio has it',
      shape: {
        root: { spec: 'P-384', hash: 'sha384' },
        intermediate: {
          spec: 'P-384',
          hash: 'sha384',
          purposes: [CODE_SIGNING],
          ca: { pathLength: 0 },
        },
        signer: { hash: 'sha384' },
      },
    },
    {
      name: 'of P-521 and SHA-512',
      shape: {
        root: { spec: 'P-521', hash: 'sha512' },
        intermediate: { spec: 'P-521', hash: 'sha512' },
        signer: { hash: 'sha512' },
      },
    },
    {
      name: 'of RSA with PKCS#1',
      shape: { root: { spec: 'RSA 2048' }, intermediate: { spec: 'RSA 3072' } },
    },
    {
      name: 'of RSA with PSS',
      shape: {
        root: { spec: 'RSA 2048' },
        intermediate: { spec: 'RSA 2048', pss: true },
        signer: { pss: true },
      },
    },
    { name: 'of Ed25519', shape: { root: { spec: 'Ed25519' }, intermediate: { spec: 'Ed25519' } } },
    {
      name: 'with path lengths that just suffice',
      shape: { root: { ca: { pathLength: 1 } }, intermediate: { ca: { pathLength: 0 } } },
    },
    {
      name: 'in the first second of the intermediate',
      shape: { intermediate: { validity: [secondsOf(0), day('2027-01-01')] } },
    },
    {
      name: 'in the last second of the intermediate',
      shape: { intermediate: { validity: [day('2025-01-01'), secondsOf(0)] } },
    },
    {
      name: 'in the first second of the signer',
      shape: { signer: { validity: [secondsOf(0), secondsOf(600)] } },
    },
    {
      name: 'in the last second of the signer',
      shape: { signer: { validity: [secondsOf(-600), secondsOf(0)] } },
    },
  ])('$name', async ({ shape }) => {
    expect(await judge(shape)).toMatchObject({ status: 'verified' })
  })

  test('for a signer that the root issued directly', async () => {
    const { anchor, middle } = threeOf()
    const world = new SignerWorld(mintSigner({ issuer: anchor }))
    expect(
      await judgeBundle(world.bundle(), world.rootWith([middle, anchor]), NO_SCT),
    ).toMatchObject({ status: 'verified' })
  })

  test('through an intermediate that the bundle brings', async () => {
    const { anchor, middle, world } = threeOf()
    const bundle = bringing(world.bundle({ mediaType: V02 }), [middle])
    expect(await judgeBundle(bundle, world.rootWith([anchor]), NO_SCT)).toMatchObject({
      status: 'verified',
    })
  })

  test('by the authority that was valid then, of two with the same name', async () => {
    const { anchor, middle, world } = threeOf()
    const other = mintRoot({ keyName: 'older' })
    const older = mintIntermediate(other, { keyName: 'older intermediate' })
    const root = world.rootWith([older, other], [middle, anchor])
    root.certificateAuthorities[0].validFor.end = secondsOf(-1).toISOString()
    expect(await judgeBundle(world.bundle(), root, NO_SCT)).toMatchObject({ status: 'verified' })
  })

  test.each([
    { name: 'begins', validFor: { start: secondsOf(0).toISOString() } },
    { name: 'ends', validFor: { start: '2025-01-01T00:00:00Z', end: secondsOf(0).toISOString() } },
  ])('in the second in which the authority $name', async ({ validFor }) => {
    const { anchor, middle, world } = threeOf()
    const root = world.rootWith()
    root.certificateAuthorities = [authorityOf([middle, anchor], validFor)]
    expect(await judgeBundle(world.bundle(), root, NO_SCT)).toMatchObject({ status: 'verified' })
  })
})

describe('a chain is rejected', () => {
  const untrusted = (reason: string) => refused(`certificate is not trusted: ${reason}`)
  const notForCode = (name: string) =>
    untrusted(`the extended key usage of ${NAME}${name} does not allow code signing`)
  test.each<{ name: string; shape: Shape; verdict: Json }>([
    {
      name: 'an intermediate that is not a CA',
      shape: { intermediate: { ca: null } },
      verdict: untrusted(`${NAME}intermediate is not a certificate authority`),
    },
    {
      name: 'an intermediate that may not sign certificates',
      shape: { intermediate: { usages: [6] } },
      verdict: untrusted(`${NAME}intermediate may not sign certificates`),
    },
    {
      name: 'an intermediate for web servers',
      shape: { intermediate: { purposes: ['1.3.6.1.5.5.7.3.1'] } },
      verdict: notForCode('intermediate'),
    },
    {
      name: 'a root for web servers',
      shape: { root: { purposes: ['1.3.6.1.5.5.7.3.1'] } },
      verdict: notForCode('root'),
    },
    {
      name: 'a root that has a path length limit that the chain exceeds',
      shape: { root: { ca: { pathLength: 0 } } },
      verdict: untrusted(`${NAME}root has a path length limit that the chain exceeds`),
    },
    {
      name: 'a signer outside the name constraints of the root',
      shape: { root: { extra: [permit(names.uri('example.org'))] } },
      verdict: untrusted(
        `the URI "${SUBJECT}" of the certificate for "${SUBJECT}" violates the name constraints of ${NAME}root, which permit only "example.org"`,
      ),
    },
    {
      name: 'an intermediate that began a second later',
      shape: { intermediate: { validity: [secondsOf(1), day('2027-01-01')] } },
      verdict: UNTIMELY,
    },
    {
      name: 'an intermediate that ended a second before',
      shape: { intermediate: { validity: [day('2025-01-01'), secondsOf(-1)] } },
      verdict: UNTIMELY,
    },
    {
      name: 'a root that ended a second before',
      shape: { root: { validity: [day('2025-01-01'), secondsOf(-1)] } },
      verdict: UNTIMELY,
    },
  ])('with $name', async ({ shape, verdict }) => {
    expect(await judge(shape)).toEqual(verdict)
  })

  test('from a signer of another authority of that name', async () => {
    const { anchor, middle, world } = threeOf()
    const forged = new SignerWorld(
      mintSigner({ issuer: mintIntermediate(anchor, { keyName: 'forger' }) }),
    )
    const root = world.rootWith([middle, anchor])
    root.tlogs = forged.trustedRoot().tlogs
    expect(await judgeBundle(forged.bundle(), root, NO_SCT)).toEqual(NOBODY)
  })

  test("if a signer's certificate has issued another", async () => {
    const { anchor, middle } = threeOf()
    const signer = mintSigner({ issuer: middle, subject: NOTARY_NAME('signer'), keyName: 'first' })
    const world = new SignerWorld(mintSigner({ issuer: signer, subject: NOTARY_NAME('second') }))
    const bundle = bringing(world.bundle({ mediaType: V02 }), [signer])
    expect(await judgeBundle(bundle, world.rootWith([middle, anchor]), NO_SCT)).toEqual(
      untrusted(`${NAME}signer is not a certificate authority`),
    )
  })

  test('below a break in the trusted chain, and verified above it', async () => {
    const { anchor, middle, world } = threeOf()
    const stranger = mintRoot({ subject: NOTARY_NAME('stranger'), keyName: 'stranger' })
    expect(await judgeBundle(world.bundle(), world.rootWith([middle, stranger]), NO_SCT)).toEqual(
      NOBODY,
    )
    const direct = new SignerWorld(mintSigner({ issuer: anchor }))
    const root = direct.rootWith([mintIntermediate(stranger), anchor])
    expect(await judgeBundle(direct.bundle(), root, NO_SCT)).toMatchObject({ status: 'verified' })
  })

  test.each([
    { name: 'before the authority is valid', validFor: { start: secondsOf(1).toISOString() } },
    {
      name: 'after the authority expired',
      validFor: { start: '2025-01-01T00:00:00Z', end: secondsOf(-1).toISOString() },
    },
  ])('a second $name', async ({ validFor }) => {
    const { anchor, middle, world } = threeOf()
    const root = world.rootWith()
    root.certificateAuthorities = [authorityOf([middle, anchor], validFor)]
    expect(await judgeBundle(world.bundle(), root, NO_SCT)).toEqual(UNTIMELY)
  })

  test('through an intermediate that is brought and ended a second before', async () => {
    const { anchor, middle, world } = threeOf({
      intermediate: { validity: [day('2025-01-01'), secondsOf(-1)] },
    })
    const bundle = bringing(world.bundle({ mediaType: V02 }), [middle])
    expect(await judgeBundle(bundle, world.rootWith([anchor]), NO_SCT)).toEqual(UNTIMELY)
  })

  test('if it is invalid at one of several signing times', async () => {
    const { anchor, middle, world } = threeOf({
      intermediate: { validity: [day('2025-01-01'), secondsOf(0)] },
    })
    const bundle = world.bundle({ timestamps: [AT / 1000 + 1] })
    expect(await judgeBundle(bundle, world.rootWith([middle, anchor]), NO_SCT)).toEqual(UNTIMELY)
  })
})

test.each<{ name: string; signer: Partial<SignerOptions>; says: string }>([
  { name: 'key is too short', signer: { spec: 'RSA 1024' }, says: 'an RSA key of 1024 bits' },
  {
    name: 'only purpose is anyExtendedKeyUsage',
    signer: { purposes: ['2.5.29.37.0'] },
    says: 'lacks the extended key usage for code signing',
  },
])('a signer whose $name is not supported', async ({ signer, says }) => {
  expect(await judge({ signer })).toMatchObject(notSupported(says))
})

describe('a chain that cannot be evaluated', () => {
  test.each([
    {
      name: "is inconclusive for the attestor's identity",
      signer: {},
      verdict: { status: 'inconclusive', error: { code: 'SIGNATURE_UNSUPPORTED' } },
    },
    {
      name: 'is rejected for another identity',
      signer: { names: names.uri('https://other.test') },
      verdict: { status: 'rejected' },
    },
  ])('$name', async ({ signer, verdict }) => {
    expect(await judge({ intermediate: { hash: 'sha1' }, signer })).toMatchObject(verdict)
  })
})

const V02 = 'application/vnd.dev.sigstore.bundle+json;version=0.2'

/** The bundle with these certificates behind the signer's. */
function bringing(bundle: Json, more: readonly Minted[]): Json {
  const { certificate, ...rest } = bundle.verificationMaterial
  const certificates = [certificate, ...more.map((each) => ({ rawBytes: toBase64(each.der) }))]
  return { ...bundle, verificationMaterial: { ...rest, x509CertificateChain: { certificates } } }
}
