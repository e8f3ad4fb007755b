import { AdmissionError } from '#shared/errors.ts'
import { readCrl } from '#shared/signature/revocation/crl.ts'
import type { CertificateStatus } from '#shared/signature/revocation/types.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import {
  askAt,
  CRL_SIGN,
  KEY_CERT_SIGN,
  type Minted,
  mint,
  mintRoot,
  NOTARY_NAME,
} from '#test/fakes/pki.ts'
import { type CrlOptions, CURRENT, mintCrl } from '#test/fakes/revocation.ts'

export const NOW = Date.parse('2026-06-01T00:00:00Z')
export const [FROM, UNTIL] = CURRENT.map(Number) as [number, number]
export const URL = 'http://crl.example.com/a.crl'

export const usages = [KEY_CERT_SIGN, CRL_SIGN]
export const issuer = mintRoot({ usages })
export const leaf = mint({ issuer, extra: askAt({ crl: ['http://crl.example.com/b.crl', URL] }) })
export const other = mint({ issuer, keyName: 'other' })

export const stranger = mintRoot({ keyName: 'stranger', subject: NOTARY_NAME('stranger'), usages })

export const read = ({ der: bytes }: Minted) => parseCertificate(bytes)

export interface Asked {
  now?: number
  issuer?: Minted
  certificate?: Minted
  /** Delta CRL responses by URL. */
  delta?: (urls: readonly string[]) => Uint8Array
}

export function ask(bytes: Uint8Array, asked: Asked = {}): Promise<CertificateStatus> {
  const { certificate = leaf, now = NOW, delta } = asked
  return readCrl(new Uint8Array(bytes), {
    certificate: read(certificate),
    issuer: read(asked.issuer ?? issuer),
    now,
    fetchDelta: async (urls) => {
      if (delta === undefined) throw new AdmissionError('REVOCATION_UNKNOWN', 'it is gone')
      return new Uint8Array(delta(urls))
    },
  })
}

export const list = (options: Partial<CrlOptions> = {}, asked: Asked = {}) =>
  ask(mintCrl({ issuer, ...options }), asked)

export const said = (found: CertificateStatus) =>
  found.status === 'unknown' ? found.detail : found.status
