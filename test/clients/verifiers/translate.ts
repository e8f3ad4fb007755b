import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import type { BundleFixture, Fixture, LayerFixture } from './fixture.ts'

// These state two settings of a policy, for which the other verifiers have no option, in the fixture itself.

const decode = (base64: string) => Buffer.from(base64, 'base64')

/** Whether the signature comes with an RFC 3161 timestamp. */
export function hasTimestamp({ signed }: Fixture): boolean {
  if ('bundle' in signed) return decode(signed.bundle).includes('"signedTimestamp"')
  return signed.annotations.timestamp !== undefined
}

/** A pinned certificate takes the place of the one that the bundle brings. Without a chain, its key does. */
export function insertPinned(fixture: Fixture): Fixture {
  const { signed, signer } = fixture
  const rawBytes = 'pinned' in signer ? signer.pinned : null
  if (!('bundle' in signed) || (rawBytes === null && !('isPinned' in signer))) return fixture
  const insert = ({ verificationMaterial: material }: Json) => {
    const chain = material.x509CertificateChain
    const none = { certificate: undefined, x509CertificateChain: undefined, publicKey: undefined }
    if (rawBytes === null) Object.assign(material, none, { publicKey: { hint: 'pinned' } })
    else if (chain) chain.certificates[0] = { rawBytes }
    else Object.assign(material, none, { certificate: { rawBytes } })
  }
  return { ...fixture, signed: editBundle(signed, insert) }
}

/**
 * Where nothing vouches for the signing time, a certificate is checked at the current time. The other verifiers cannot be told the test's
 * time, so they get it as a timestamp from an authority that is added to the trusted root. The result then does not depend on the date.
 */
export function stampCurrentTime(fixture: Fixture): Fixture {
  const { signed, signer, roots, now } = fixture
  const readsClock = roots.every(
    ({ json, thresholds }) =>
      thresholds.times + thresholds.logs === 0 &&
      !(hasTimestamp(fixture) && json.timestampAuthorities?.length > 0),
  )
  if ('key' in signer || !readsClock) return fixture
  const sigstore = new LocalSigstore(Math.floor(now / 1000))
  const stamp = (base64: string) => toBase64(sigstore.timestamp(decode(base64), sigstore.signedAt))
  const { timestampAuthorities } = sigstore.trustedRoot()
  return {
    ...fixture,
    signed: 'bundle' in signed ? stampBundle(signed, stamp) : stampLayer(signed, stamp),
    roots: roots.map(({ json, thresholds }) => ({
      json: { ...json, timestampAuthorities },
      thresholds: { ...thresholds, times: 1 },
    })),
  }
}

type Stamp = (base64: string) => string

function stampBundle(signed: BundleFixture, stamp: Stamp): BundleFixture {
  return editBundle(signed, (bundle) => {
    const signature = bundle.messageSignature?.signature ?? bundle.dsseEnvelope.signatures[0].sig
    const rfc3161Timestamps = [{ signedTimestamp: stamp(signature) }]
    bundle.verificationMaterial.timestampVerificationData = { rfc3161Timestamps }
  })
}

function editBundle(signed: BundleFixture, edit: (bundle: Json) => void): BundleFixture {
  try {
    const bundle: Json = JSON.parse(`${decode(signed.bundle)}`)
    edit(bundle)
    return { ...signed, bundle: toBase64(utf8(JSON.stringify(bundle))) }
  } catch {
    // A bundle that is too broken to edit goes to the others as it is.
    return signed
  }
}

function stampLayer(signed: LayerFixture, stamp: Stamp): LayerFixture {
  const timestamp = JSON.stringify({
    SignedRFC3161Timestamp: stamp(signed.signature ?? signed.layer),
  })
  return { ...signed, annotations: { ...signed.annotations, timestamp } }
}
