import { createPublicKey, X509Certificate } from 'node:crypto'
import { REKOR_2_NAME, REKOR_NAME } from '#cli/emulators/sigstore/authority.ts'
import { describeKey, exportSpki } from '#cli/emulators/sigstore/keys.ts'
import { getLogId } from '#cli/emulators/sigstore/log.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { CertificateSigner } from '#shared/signature/sigstore/types.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import type { Json } from '#test/fakes/sigstore.ts'

// A policy can name keys and certificates one by one. The other verifiers take them only as a trusted root.

export const EMPTY_ROOT = { mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1' }

const ALWAYS = { start: '1970-01-02T00:00:00Z' }

/** The trusted root with the parts that a policy's settings replace. */
export function applySettings(root: Json, settings: SigstoreTrust): Json {
  const { roots, rekorPubKey, ctLogPubKey, tsaCertChain, ignoreTlog } = settings
  return {
    ...root,
    ...(roots && {
      certificateAuthorities: readPem(roots).map((each) => authorityOf([each], ALWAYS)),
    }),
    ...(rekorPubKey && { tlogs: [describeLog(rekorPubKey)] }),
    ...(ctLogPubKey && { ctlogs: [describeLog(ctLogPubKey)] }),
    ...(tsaCertChain && { timestampAuthorities: describeTimestampAuthorities(tsaCertChain) }),
    ...(ignoreTlog && { tlogs: [] }),
  }
}

/** The trusted root with a company's CA in the place of Fulcio. */
export function withAuthority(root: Json, { anchors, intermediates }: CertificateSigner): Json {
  const certificateAuthorities = anchors.map((anchor) =>
    authorityOf([...intermediates, anchor], ALWAYS),
  )
  return { ...root, certificateAuthorities }
}

/** A trusted root needs a log's name too, which is that of the emulator's log with this kind of key. */
function describeLog(pem: string): Json {
  const key = { publicKey: createPublicKey(pem) }
  const name = key.publicKey.asymmetricKeyType === 'ed25519' ? REKOR_2_NAME : REKOR_NAME
  return {
    baseUrl: `https://${name}`,
    hashAlgorithm: 'SHA2_256',
    publicKey: {
      rawBytes: toBase64(exportSpki(key)),
      keyDetails: describeKey(key),
      validFor: ALWAYS,
    },
    logId: { keyId: toBase64(getLogId({ key, name })) },
  }
}

/** A policy may list the certificates in any order, and a trusted root has the leaf first and one root last. */
function describeTimestampAuthorities(pem: string): Json[] {
  const all = readPem(pem)
  const roots = all.filter(({ isRoot }) => isRoot)
  const below = all.filter(({ isRoot }) => !isRoot).sort((a, b) => Number(a.isCa) - Number(b.isCa))
  return roots.map((root) => authorityOf([...below, root], ALWAYS))
}

function readPem(pem: string) {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []
  return blocks.map((block) => {
    const { raw, ca, subject, issuer } = new X509Certificate(block)
    return { der: raw, isCa: ca, isRoot: subject === issuer }
  })
}
