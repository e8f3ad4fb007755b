import { expect } from 'vitest'
import type { CallContext } from '#shared/http/context.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRevocation } from '#shared/signature/revocation/lookup.ts'
import type { RevocationStatus } from '#shared/signature/revocation/types.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { askAt, CRL_SIGN, KEY_CERT_SIGN, type Minted, mint, mintRoot } from '#test/fakes/pki.ts'
import { mintCrl, mintOcsp } from '#test/fakes/revocation.ts'

export const NOW = Date.parse('2026-06-01T00:00:00Z')
export const OCSP = 'http://ocsp.example.com'
export const CRL = 'http://crl.example.com/a.crl'

export const usages = [KEY_CERT_SIGN, CRL_SIGN]
export const root = mintRoot({ usages })
export const leafAt = (where: Parameters<typeof askAt>[0], keyName = 'leaf', issuer = root) =>
  mint({ issuer, keyName, extra: askAt(where) })
const both = leafAt({ ocsp: [OCSP], crl: [CRL] })

export const read = ({ der }: Minted) => parseCertificate(der)
export const certificate = both
export const ocsp = (status?: Parameters<typeof mintOcsp>[0]['status'], of = certificate) =>
  mintOcsp({ certificate: of, issuer: root, ...(status && { status }) })
export const crl = (revoked: Parameters<typeof mintCrl>[0]['revoked'] = []) =>
  mintCrl({ issuer: root, revoked })

/** What hosts answer with: bytes, a status, or nothing at all. */
export type Answers = Record<string, Uint8Array | number | Response | 'nothing' | undefined>

/** Fake OCSP and CRL hosts that record their requests. */
export function world(answers: Answers) {
  const asked: string[] = []
  const fetch: FetchPort = async (url, init) => {
    asked.push(url)
    expect(init).toMatchObject({ redirect: 'manual' })
    expect(init.method ?? 'GET').toBe('GET')
    const answer = answers[new URL(url).host]
    if (answer === 'nothing') {
      return new Promise((_, reject) =>
        init.signal?.addEventListener('abort', () => reject(init.signal?.reason)),
      )
    }
    if (answer === undefined) throw new TypeError('no such host')
    if (answer instanceof Response) return answer.clone()
    return typeof answer === 'number'
      ? new Response('no', { status: answer })
      : new Response(new Uint8Array(answer))
  }
  return { asked, fetch, hosts: () => asked.map((url) => new URL(url).host) }
}

export function review(signal = new AbortController().signal): CallContext {
  return { signal, limit: (run) => run(), onRequest: () => {}, onBytes: () => {} }
}

export const sourceOf = (fetch: FetchPort, options = {}) =>
  createRevocation({ fetch, now: () => NOW, random: () => 0, ...options })

export async function ask(
  answers: Answers,
  chain: readonly Minted[] = [certificate, root],
  options = {},
) {
  const outside = world(answers)
  const source = sourceOf(outside.fetch, options)(review())
  return { ...outside, status: await source.status(chain.map(read)) }
}

const NAME = 'C=US, ST=WA, O=Example, CN=signer'
export const unknown = (detail: string): RevocationStatus => ({
  status: 'unknown',
  detail: `${NAME}: ${detail}`,
})
export const revoked = (reason: string): RevocationStatus => ({
  status: 'revoked',
  detail: `${NAME} is revoked (${reason})`,
})
export const GOOD: RevocationStatus = { status: 'good', detail: 'no certificate is revoked' }
