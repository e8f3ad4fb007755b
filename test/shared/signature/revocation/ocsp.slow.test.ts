import { expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { readOcsp } from '#shared/signature/revocation/ocsp.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { mint, mintRoot } from '#test/fakes/pki.ts'
import { mintOcsp, mintResponder } from '#test/fakes/revocation.ts'

const issuer = mintRoot()
const leaf = mint({ issuer })
const responder = mintResponder(issuer)

const ask = (bytes: Uint8Array) =>
  readOcsp(new Uint8Array(bytes), {
    certificate: parseCertificate(leaf.der),
    issuer: parseCertificate(issuer.der),
    now: Date.parse('2026-06-01T00:00:00Z'),
    isGood: () => Promise.reject(new TypeError('asked about the responder')),
  })

test('a changed bit never gives another definite status', async () => {
  const revoked = mintOcsp({
    certificate: leaf,
    issuer,
    status: { reason: 1 },
    signer: responder,
  })
  const original = await ask(revoked)
  for (let bit = 0; bit < 8 * revoked.length; bit += 5) {
    const touched = revoked.slice()
    touched[bit >> 3]! ^= 1 << (bit & 7)
    const found = await ask(touched).catch((error: unknown) => {
      expect(error).toBeInstanceOf(AdmissionError)
      return undefined
    })
    if (found !== undefined && found.status !== 'unknown') expect(found).toEqual(original)
  }
})
