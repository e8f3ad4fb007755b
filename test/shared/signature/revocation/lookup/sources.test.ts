import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { utf8 } from '#shared/bytes.ts'
import { MAX_CRL_BYTES, MAX_OCSP_BYTES } from '#shared/limits/signature.ts'
import { revocationLoader } from '#shared/signature/revocation/load.ts'
import type { RevocationStatus } from '#shared/signature/revocation/types.ts'
import { askAt, extension, type Minted, mint } from '#test/fakes/pki.ts'
import { mintCrl, mintOcsp, mintResponder } from '#test/fakes/revocation.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  type Answers,
  ask,
  CRL,
  certificate,
  crl,
  GOOD,
  leafAt,
  NOW,
  OCSP,
  ocsp,
  read,
  review,
  revoked,
  root,
  sourceOf,
  unknown,
  world,
} from './setup.ts'

useHeldTimers()

describe('a certificate with an OCSP responder and a CRL', () => {
  test.each<{ name: string; answers: Answers; status: RevocationStatus; asked: number }>([
    { name: 'is good by OCSP alone', answers: { o: ocsp() }, status: GOOD, asked: 1 },
    {
      name: 'is revoked by OCSP alone',
      answers: { o: ocsp({ reason: 1 }), c: crl() },
      status: revoked('keyCompromise'),
      asked: 1,
    },
    {
      name: 'is good by its CRL when the responder does not know it',
      answers: { o: ocsp('unknown'), c: crl() },
      status: GOOD,
      asked: 2,
    },
    {
      name: 'is revoked by its CRL when the responder answers 404',
      answers: { o: 404, c: crl([{ certificate, reason: 5 }]) },
      status: revoked('cessationOfOperation'),
      asked: 2,
    },
    {
      name: 'is good by its CRL when the responder is down',
      answers: { o: 503, c: crl() },
      status: GOOD,
      asked: 3,
    },
    {
      name: 'is good by its CRL when the responder answers about another',
      answers: { o: ocsp('good', leafAt({}, 'other')), c: crl() },
      status: GOOD,
      asked: 2,
    },
    {
      name: 'is good by its CRL when the responder answers a page',
      answers: { o: new TextEncoder().encode('<html>'), c: crl() },
      status: GOOD,
      asked: 2,
    },
    {
      name: 'is unknown if neither gives a status',
      answers: { o: ocsp('unknown'), c: 410 },
      status: unknown('the responder does not know the certificate; crl.example.com: answered 410'),
      asked: 2,
    },
    {
      name: 'is unknown if neither can be reached',
      answers: {},
      status: unknown('ocsp.example.com: connection failed; crl.example.com: connection failed'),
      asked: 4,
    },
    {
      name: 'is unknown if both responses are too large',
      answers: { o: new Uint8Array(MAX_OCSP_BYTES + 1), c: new Uint8Array(MAX_CRL_BYTES + 1) },
      status: unknown(
        'ocsp.example.com: more than 65536 bytes; crl.example.com: more than 4194304 bytes',
      ),
      asked: 2,
    },
  ])('$name', async ({ answers: { o, c }, status, asked }) => {
    const found = await ask({ 'ocsp.example.com': o, 'crl.example.com': c })
    expect(found.status).toEqual(status)
    expect(found.asked).toHaveLength(asked)
  })

  test('is asked about by GET, with the request in the path', async () => {
    const { asked } = await ask({ 'ocsp.example.com': ocsp() })
    expect(asked[0]).toMatch(/^http:\/\/ocsp\.example\.com\/M[A-Za-z0-9%]+$/)
    const request = Buffer.from(decodeURIComponent(asked[0]!.split('/')[3]!), 'base64')
    expect(request[0]).toBe(0x30)
    const below = leafAt({ ocsp: ['http://ocsp.example.com/ca/'] })
    const answers = { 'ocsp.example.com': ocsp('good', below) }
    const nested = await ask(answers, [below, root])
    expect(nested.status).toEqual(GOOD)
    expect(nested.asked[0]).toMatch(/^http:\/\/ocsp\.example\.com\/ca\/M/)
  })
})

describe('the revocation URLs of a certificate', () => {
  test.each<{ name: string; leaf: Minted; status: RevocationStatus; hosts: string[] }>([
    {
      name: 'without any, it is good, as the Notary Project specifies',
      leaf: mint({ issuer: root }),
      status: { status: 'good', detail: 'no certificate has an OCSP or CRL URL' },
      hosts: [],
    },
    {
      name: 'with only an LDAP URL, it is unknown',
      leaf: leafAt({ crl: ['ldap://directory.example.com/cn=a'] }),
      status: unknown('it has no usable OCSP or CRL URL'),
      hosts: [],
    },
    {
      name: 'with a distribution point without a URL, it is unknown',
      leaf: leafAt({ crl: [] }),
      status: unknown('it has no usable OCSP or CRL URL'),
      hosts: [],
    },
    {
      name: 'with an invalid URL, it is unknown',
      leaf: leafAt({ ocsp: ['http://'] }),
      status: unknown('it has no usable OCSP or CRL URL'),
      hosts: [],
    },
    {
      name: 'of more than two, only two are called',
      leaf: leafAt({ crl: ['a', 'b', 'c'].map((host) => `http://${host}.example.com/`) }),
      status: unknown('a.example.com: answered 404; b.example.com: answered 404'),
      hosts: ['a.example.com', 'b.example.com'],
    },
  ])('$name', async ({ leaf, status, hosts }) => {
    const answers = { 'a.example.com': 404, 'b.example.com': 404, 'c.example.com': crl() }
    const found = await ask(answers, [leaf, root])
    expect(found.status).toEqual(status)
    expect(found.hosts()).toEqual(hosts)
  })

  test('the second gives the status if the first fails', async () => {
    const leaf = leafAt({ crl: [CRL, 'http://b.example.com/'] })
    const answers = { 'crl.example.com': 404, 'b.example.com': crl([{ certificate: leaf }]) }
    expect((await ask(answers, [leaf, root])).status).toEqual(revoked('unspecified'))
  })

  const REFUSED = 'is not a public host name: if you trust it, add it to revocation.allow'
  test.each([
    { url: 'http://127.0.0.1/', detail: `"127.0.0.1:80" ${REFUSED}` },
    { url: 'http://0x7f.1/', detail: `"127.0.0.1:80" ${REFUSED}` },
    { url: 'http://169.254.169.254/latest', detail: `"169.254.169.254:80" ${REFUSED}` },
    { url: 'http://[::1]/', detail: `"[::1]:80" ${REFUSED}` },
    { url: 'http://localhost/', detail: `"localhost:80" ${REFUSED}` },
    { url: 'http://ca.internal/', detail: `"ca.internal:80" ${REFUSED}` },
    { url: 'https://ca.internal/', detail: `"ca.internal" ${REFUSED}` },
    {
      url: 'http://user:word@ca.example.com/',
      detail: '"ca.example.com:80" has a user name or password in its URL',
    },
  ])('$url is not asked', async ({ url, detail }) => {
    const leaf = leafAt({ crl: [url] })
    const found = await ask({}, [leaf, root])
    expect(found.asked).toEqual([])
    expect(found.status).toEqual(unknown(detail))
  })

  test.each([
    { url: 'http://ca.internal:8080/a.crl', allowed: 'ca.internal:8080', is: 'good' },
    { url: 'https://ca.internal:8080/a.crl', allowed: 'ca.internal:8080', is: 'good' },
    { url: 'http://ca.internal/a.crl', allowed: 'ca.internal', is: 'good' },
    { url: 'https://ca.internal/a.crl', allowed: 'ca.internal', is: 'good' },
    { url: 'http://ca.internal/a.crl', allowed: 'ca.internal:80', is: 'good' },
    { url: 'http://ca.internal/a.crl', allowed: 'ca.internal:8080', is: 'unknown' },
    { url: 'http://xca.internal/a.crl', allowed: 'ca.internal', is: 'unknown' },
  ])('$url, where the operator names $allowed, is $is', async ({ url, allowed, is }) => {
    const leaf = leafAt({ crl: [url] })
    const answers = { 'ca.internal:8080': crl(), 'ca.internal': crl(), 'xca.internal': crl() }
    const found = await ask(answers, [leaf, root], { allowedHosts: [allowed] })
    expect(found.status.status).toBe(is)
    expect(found.asked).toHaveLength(is === 'good' ? 1 : 0)
  })

  test('a redirect is followed to public hosts only', async () => {
    const to = (location: string) => new Response(null, { status: 302, headers: { location } })
    const leaf = leafAt({ crl: [CRL] })
    const answers = { 'crl.example.com': to('https://cdn.example.net/a'), 'cdn.example.net': crl() }
    expect((await ask(answers, [leaf, root])).status).toEqual(GOOD)
    const inward = await ask({ 'crl.example.com': to('http://10.0.0.1/') }, [leaf, root])
    expect(inward.status).toEqual(unknown(`"10.0.0.1:80" ${REFUSED}`))
    expect(inward.hosts()).toEqual(['crl.example.com'])
  })

  test('an invalid allowed host is a config error', () => {
    expect(() => sourceOf(world({}).fetch, { allowedHosts: ['http://x'] })).toThrow(
      expect.objectContaining({ code: 'CONFIG_INVALID' }),
    )
  })
})

describe('a delta CRL that the CRL names', () => {
  const leaf = leafAt({ crl: [CRL] })
  const freshest = (...urls: string[]) => {
    const points = urls.map((url) =>
      der.sequence(der.context(0, der.context(0, der.contextPrimitive(6, utf8(url))))),
    )
    return extension('2.5.29.46', der.sequence(...points))
  }
  const base = (...urls: string[]) => mintCrl({ issuer: root, extensions: [freshest(...urls)] })
  const indicator = extension('2.5.29.27', der.integer(Uint8Array.of(1)), true)
  const delta = mintCrl({
    issuer: root,
    number: 2,
    extensions: [indicator],
    revoked: [{ certificate: leaf, reason: 1 }],
  })
  test.each<{ name: string; urls: string[]; there?: Uint8Array; status: RevocationStatus }>([
    {
      name: 'is fetched too',
      urls: ['ldap://d.example.com/', 'http://d.example.com/'],
      there: delta,
      status: revoked('keyCompromise'),
    },
    {
      name: 'makes the status unknown if it is gone',
      urls: ['http://d.example.com/'],
      status: unknown('d.example.com: connection failed'),
    },
    {
      name: 'makes the status unknown if it has only an LDAP URL',
      urls: ['ldap://d.example.com/'],
      status: unknown('its delta CRL has no usable URL'),
    },
  ])('$name', async ({ urls, there, status }) => {
    const answers = { 'crl.example.com': base(...urls), 'd.example.com': there }
    expect((await ask(answers, [leaf, root])).status).toEqual(status)
  })
})

describe('a responder whose own status must be checked', () => {
  const signer = mintResponder(root, { extra: askAt({ crl: [CRL] }) })
  const response = mintOcsp({ certificate, issuer: root, signer })
  test.each<{ name: string; list: Answers[string]; status: RevocationStatus }>([
    { name: 'counts when its CRL is clean', list: crl(), status: GOOD },
    {
      name: 'does not count when it is revoked',
      list: crl([{ certificate: signer }]),
      // The list is the certificate's as well, and says that this is good.
      status: GOOD,
    },
    {
      name: 'does not count when its status is unknown',
      list: 404,
      status: unknown('the responder may be revoked itself; crl.example.com: answered 404'),
    },
  ])('$name', async ({ list, status }) => {
    const answers = { 'ocsp.example.com': response, 'crl.example.com': list }
    const found = await ask(answers)
    expect(found.status).toEqual(status)
    expect(found.asked).toHaveLength(2)
  })

  test('does not count when its certificate has no revocation URL', async () => {
    const lone = mintResponder(root, { extra: [] })
    const leaf = leafAt({ ocsp: [OCSP] })
    const answer = mintOcsp({ certificate: leaf, issuer: root, signer: lone })
    const found = await ask({ 'ocsp.example.com': answer }, [leaf, root])
    expect(found.status).toEqual(unknown('the responder may be revoked itself'))
  })
})

test('a revocation is found over a real connection, by a source that is loaded on first use', async () => {
  const server = http.createServer((request, response) => {
    const name = decodeURIComponent(request.url ?? '').slice(1)
    response.end(name.startsWith('M') ? Buffer.from(ocsp({ reason: 1 }, local)) : 'no')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const local = leafAt({ ocsp: [`http://${host}/`] })
  const load = revocationLoader({ fetch, now: () => NOW, allowedHosts: [host] })
  const context = review()
  const source = await load(context)
  expect(await source.status([local, root].map(read))).toEqual(revoked('keyCompromise'))
  expect(await load(context)).toBe(source)
  await new Promise((resolve) => server.close(resolve))
})
