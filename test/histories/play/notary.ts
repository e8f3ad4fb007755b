// The vendor's CA, its list of revoked certificates, and the Notary signatures under it.
import { OCI_MANIFEST } from '#cli/emulators/publish/push.ts'
import { NOTARY_TYPE } from '#shared/signature/notary/image.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { askAt, CRL_SIGN, KEY_CERT_SIGN, mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { mintCrl } from '#test/fakes/revocation.ts'
import type { Build } from '../history.ts'
import { CA_HOST } from '../names.ts'
import { type Blob, BUILDS, CONFIGS, toBlob } from './images.ts'

/** A history on the real API server begins at the real time. */
const validity = [new Date('2020-01-01'), new Date('2049-01-01')] as const

const ca = mintRoot({ validity, keyName: 'vendor', usages: [KEY_CERT_SIGN, CRL_SIGN] })

export const VENDOR_CA = pemOf(ca)

function sign(build: Build) {
  const extra = askAt({ crl: [`http://${CA_HOST}/list`] })
  const serial = Uint8Array.of(1 + Object.keys(BUILDS).indexOf(build))
  const certificate = mint({ issuer: ca, validity, serial, extra })
  const subject = BUILDS[build].descriptor
  const payload = { targetArtifact: subject }
  const made = mintEnvelope({ format: 'JWS', chain: [certificate, ca], payload })
  const envelope = toBlob(made.mediaType, made.envelope)
  const manifest = toBlob(OCI_MANIFEST, {
    schemaVersion: 2,
    mediaType: OCI_MANIFEST,
    artifactType: NOTARY_TYPE,
    config: CONFIGS[0]!.descriptor,
    layers: [envelope.descriptor],
    subject,
  })
  return { certificate, envelope, manifest }
}

const signatures: Partial<Record<Build, ReturnType<typeof sign>>> = {}

function getSigned(build: Build) {
  signatures[build] ??= sign(build)
  return signatures[build]
}

export const getNotarySignature: (build: Build) => Record<'envelope' | 'manifest', Blob> = getSigned

export function writeCrl(builds: readonly Build[]): Buffer {
  const revoked = builds.map((build) => ({ certificate: getSigned(build).certificate }))
  return Buffer.from(mintCrl({ issuer: ca, revoked, update: validity }))
}
