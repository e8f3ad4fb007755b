import { describe, expect, test } from 'vitest'
import {
  certified,
  keylessSigner,
  localSigner,
  type Signer,
} from '#cli/emulators/publish/evidence.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { ClusterClient, JsonRecord } from '#shared/cluster/types.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { mintSigner } from '#test/fakes/fulcio.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { mint, mintIntermediate, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { ISSUER, SIGNED_AT, SigstoreWorld, SUBJECT } from '#test/fakes/sigstore.ts'
import { admit, type PushedImage, START } from '#test/fakes/world.ts'
import {
  IGNORE,
  image,
  pod,
  policy,
  root,
  signed,
  useSignedImages,
  validity,
  verdict,
  world,
} from './setup.ts'

useSignedImages()

const middle = mintIntermediate(root, { validity })
const CHAIN = [mint({ issuer: middle, validity }), middle, root]
const stranger = mintRoot({ validity, keyName: 'stranger' })
const builder = mintSigner({
  issuer: middle,
  validity,
  oidcIssuer: null,
  subject: NOTARY_NAME('builder'),
})
const sigstore = new SigstoreWorld()
const ROOT = JSON.stringify(sigstore.trustedRoot())
const OTHER_ROOT = JSON.stringify(new SigstoreWorld().trustedRoot())

async function signedWith(signer: Signer, layout: 'tag' | 'dsse' = 'dsse'): Promise<PushedImage> {
  const one = await image()
  await signImage(one.target, one, [signer], layout)
  return one
}

describe('certificates, roots and subjects that expressions give', () => {
  const annotation = (name: string) => ({ expression: `object.metadata.annotations.${name}` })
  const own = (fields: object) => ({
    name: 'by',
    cosign: { certificate: fields, ctlog: IGNORE },
  })
  const AUTHORITIES = pemOf(middle) + pemOf(root)
  const byBuilder = () =>
    signedWith(certified(localSigner(builder.keys.privateKey), [builder.der]), 'tag')
  const keyless = () => signedWith(keylessSigner(sigstore))
  const byIdentity = (identity: object, trustedRoot: object = { value: ROOT }) => ({
    name: 'by',
    cosign: { keyless: { identities: [{ issuer: ISSUER, ...identity }] }, trustedRoot },
  })
  const denied = expect.stringMatching(/^Policy asked failed: not signed/)
  const unusable = (why: RegExp) =>
    expect.stringMatching(
      new RegExp(
        `^Policy asked error: failed to evaluate policy: attestor by cannot be used: ${why.source}`,
      ),
    )

  test.each<{
    name: string
    attestor: object
    image: () => Promise<PushedImage>
    annotations: JsonObject
    is: unknown
  }>([
    {
      name: "the signer's chain admits",
      attestor: own({ certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { chain: AUTHORITIES },
      is: 'admitted',
    },
    {
      name: "the signer's chain in base64 admits, as in Kyverno",
      attestor: own({ certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { chain: btoa(AUTHORITIES) },
      is: 'admitted',
    },
    {
      name: "somebody else's chain denies",
      attestor: own({ certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { chain: pemOf(stranger) },
      is: denied,
    },
    {
      name: 'a chain without a certificate is an error',
      attestor: own({ certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { chain: 'none' },
      is: unusable(/certificate\.certChain: no certificate/),
    },
    {
      name: 'an empty chain beside a certificate is an error',
      attestor: own({ cert: { value: pemOf(builder) }, certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { chain: '' },
      is: expect.stringMatching(
        /failed to convert cert chain in compiled attestor: by, error: the value is empty/,
      ),
    },
    {
      name: 'an empty certificate beside a chain is an error',
      attestor: own({ cert: annotation('cert'), certChain: { value: AUTHORITIES } }),
      image: byBuilder,
      annotations: { cert: '' },
      is: expect.stringMatching(
        /failed to convert cert in compiled attestor: by, error: the value is empty/,
      ),
    },
    {
      name: 'a certificate with its chain admits',
      attestor: own({ cert: annotation('cert'), certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { cert: pemOf(builder), chain: AUTHORITIES },
      is: 'admitted',
    },
    {
      name: 'a certificate that the chain did not issue is an error',
      attestor: own({ cert: annotation('cert'), certChain: annotation('chain') }),
      image: byBuilder,
      annotations: { cert: pemOf(builder), chain: pemOf(stranger) },
      is: unusable(/certificate\.cert: a certificate that does not chain to certChain/),
    },
    {
      name: 'the subject of a keyless signature admits',
      attestor: byIdentity({ subjectExpression: 'object.metadata.annotations.who' }),
      image: keyless,
      annotations: { who: SUBJECT },
      is: 'admitted',
    },
    {
      name: 'another subject denies, although Kyverno ignores that field',
      attestor: byIdentity({ subjectExpression: 'object.metadata.annotations.who' }),
      image: keyless,
      annotations: { who: `${SUBJECT}/x` },
      is: denied,
    },
    {
      name: 'a part of the subject denies, since it is not a pattern',
      attestor: byIdentity({ subjectExpression: 'object.metadata.annotations.who' }),
      image: keyless,
      annotations: { who: '.*' },
      is: denied,
    },
    {
      name: "the signer's trusted root admits",
      attestor: byIdentity({ subject: SUBJECT }, annotation('root')),
      image: keyless,
      annotations: { root: ROOT },
      is: 'admitted',
    },
    {
      name: 'another trusted root denies',
      attestor: byIdentity({ subject: SUBJECT }, annotation('root')),
      image: keyless,
      annotations: { root: OTHER_ROOT },
      is: expect.stringMatching(/^Policy asked error: a transparency log/),
    },
    {
      name: 'an invalid trusted root is an error',
      attestor: byIdentity({ subject: SUBJECT }, annotation('root')),
      image: keyless,
      annotations: { root: '{}' },
      is: unusable(/trusted root: no trusted root of version 0\.1 or 0\.2/),
    },
    {
      name: 'a trusted root without a log or timestamp authority is an error',
      attestor: byIdentity({ subject: SUBJECT }, annotation('root')),
      image: keyless,
      annotations: {
        root: '{"mediaType":"application/vnd.dev.sigstore.trustedroot+json;version=0.1"}',
      },
      is: unusable(/trusted root: has neither a transparency log nor a timestamp authority/),
    },
    {
      name: 'an invalid trusted root is an error even for a key that needs no log',
      attestor: {
        name: 'by',
        cosign: {
          key: { expression: 'object.metadata.annotations.key' },
          ctlog: IGNORE,
          trustedRoot: annotation('root'),
        },
      },
      image: async () => signed,
      annotations: { root: '{}', key: 'that of release' },
      is: unusable(/trusted root: no trusted root of version 0\.1 or 0\.2/),
    },
  ])('$name', async ({ attestor, image: of, annotations, is }) => {
    const own = annotations.key === undefined ? {} : { key: world.keys.release }
    const found = await verdict(policy([attestor]), pod(await of(), { ...annotations, ...own }))
    expect(found).toEqual(is)
  })

  test('the signatures of these tests are older than the clock of the review', () => {
    expect(SIGNED_AT * 1000).toBeLessThan(START)
  })
})

/**
 * As in Kyverno's chainsaw test standard/notary-configmap-cert: the certificates of a notary attestor are in a
 * ConfigMap that a variable gets. Upstream's image and certificate are replaced by some made here.
 */
describe('the certificates of a notary attestor in a ConfigMap', () => {
  const text = policy(
    [{ name: 'notary', notary: { certs: { expression: 'variables.cm.data.certificate' } } }],
    {
      variables: [
        {
          name: 'cm',
          expression: 'resource.Get("v1", "configmaps", "kyverno-image-verification", "keys")',
        },
      ],
      validations: [
        {
          expression:
            'images.containers.map(image, verifyImageSignatures(image, [attestors.notary])).all(e, e > 0)',
          message: 'failed to verify image with notary cert',
        },
      ],
    },
  )

  function clusterWith(answer: () => JsonRecord | null): Partial<EngineOptions> {
    const client: ClusterClient = {
      session: () => ({
        namespace: async () => null,
        get: async () => answer(),
        list: async () => ({ items: [] }),
        resourceOf: async () => 'configmaps',
      }),
    }
    return { context: async () => ({ cluster: () => client }) }
  }
  const certificate = (pem: string) => () => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    data: { certificate: pem },
  })

  async function notarised() {
    const one = await image()
    const { mediaType, digest, size } = one.descriptor
    const { envelope, mediaType: type } = mintEnvelope({
      format: 'JWS',
      chain: CHAIN,
      payload: { targetArtifact: { mediaType, digest, size } },
    })
    await pushReferrer(one.target, one.descriptor, {
      artifactType: 'application/vnd.cncf.notary.signature',
      layers: [{ mediaType: type, bytes: envelope }],
    })
    return one
  }

  test('admit an image if they are those of its signer', async () => {
    const options = clusterWith(certificate(pemOf(root)))
    expect(await verdict(text, pod(await notarised()), options)).toBe('admitted')
  })

  test('deny an image if they are not those of its signer', async () => {
    const options = clusterWith(certificate(pemOf(stranger)))
    expect(await verdict(text, pod(await notarised()), options)).toMatch(
      /^Policy asked failed: failed to verify image with notary cert/,
    )
  })

  test('deny an image that nobody signed', async () => {
    const options = clusterWith(certificate(pemOf(root)))
    expect(await verdict(text, pod(await image()), options)).toMatch(
      /^Policy asked failed: failed to verify image with notary cert/,
    )
  })

  test('take effect as soon as they are rotated, whatever is cached', async () => {
    let pem = pemOf(stranger)
    const engine = await world.engine(
      [text],
      clusterWith(() => certificate(pem)()),
    )
    const object = pod(await notarised())
    const before = await admit(engine, object)
    pem = pemOf(root)
    const after = await admit(engine, object)
    pem = pemOf(stranger)
    const again = await admit(engine, object)
    expect([before, after, again].map(({ validated }) => validated.allowed)).toEqual([
      false,
      true,
      false,
    ])
  })

  test.each<{ name: string; answer: () => JsonRecord | null; is: RegExp }>([
    {
      name: 'the ConfigMap has no such key',
      answer: () => ({ data: {} }),
      is: /failed to convert notary cert in compiled attestor: notary, error: no such key: certificate/,
    },
    {
      name: 'there is no ConfigMap',
      answer: () => null,
      is: /failed to convert notary cert in compiled attestor: notary, error: /,
    },
    {
      name: 'the cluster does not answer',
      answer: () => {
        throw new AdmissionError('CLUSTER_UNAVAILABLE', 'no answer in 5 s')
      },
      is: /failed to convert notary cert in compiled attestor: notary, error: .*no answer in 5 s/,
    },
    {
      name: 'the ConfigMap holds no certificate',
      answer: certificate('none'),
      is: /attestor notary cannot be used: notary\.certs: found no certificate in PEM/,
    },
  ])('are an error of the policy when $name', async ({ answer, is }) => {
    const found = await verdict(text, pod(await notarised()), clusterWith(answer))
    expect(found).toMatch(/^Policy asked error: failed to evaluate policy: /)
    expect(found).toMatch(is)
  })
})
