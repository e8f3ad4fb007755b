import { createHash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import https from 'node:https'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { readConfig } from '#cli/config/files.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { readCertificate } from '#functions/adapters/certificate-node.ts'
import { getVerifiedCertificate } from '#functions/adapters/certificate-worker.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClientCertificate } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import type { Bindings } from '#functions/middleware/http.ts'
import { toLambdaHandler } from '#functions/runtimes/lambda/handler.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { admitted, denied } from '#shared/admission/response.ts'
import { AdmissionError } from '#shared/errors.ts'
import { mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { review } from '#test/fakes/review.ts'
import { BASE, configOf, document, setUp, TOKEN, TRACE } from './tenants-setup.ts'

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
const authority = mintRoot({ subject: [['2.5.4.3', 'clients']] })
const client = mint({
  issuer: authority,
  keyName: 'client',
  subject: [
    ['2.5.4.10', 'Prod, Inc.'],
    ['2.5.4.3', 'kube-apiserver'],
  ],
  purposes: [CLIENT_AUTH],
})
const shown = readCertificate(client.der) as ClientCertificate

describe('client certificates', () => {
  const subject = 'CN=kube-apiserver,O=Prod\\, Inc.'

  test('are known by fingerprint and by subject, as RFC 2253 writes it', () => {
    expect(shown).toEqual({
      fingerprint: createHash('sha256').update(client.der).digest('hex'),
      subject,
    })
    expect(readCertificate(pemOf(client))).toEqual(shown)
    expect([readCertificate(''), readCertificate('none')]).toEqual([undefined, undefined])
  })

  test.each<{ name: string; mtls: object; certificate?: Bindings['certificate']; status: number }>([
    {
      name: 'of a listed fingerprint lets in',
      mtls: { fingerprints: ['0'.repeat(64), shown.fingerprint] },
      certificate: () => shown,
      status: 200,
    },
    {
      name: 'of a listed subject lets in',
      mtls: { subjects: [subject] },
      certificate: () => shown,
      status: 200,
    },
    {
      name: 'in both lists lets in',
      mtls: { fingerprints: [shown.fingerprint], subjects: [subject] },
      certificate: () => shown,
      status: 200,
    },
    {
      name: 'in one of two lists does not',
      mtls: { fingerprints: ['0'.repeat(64)], subjects: [subject] },
      certificate: () => shown,
      status: 404,
    },
    {
      name: 'of another fingerprint does not',
      mtls: { fingerprints: ['0'.repeat(64)] },
      certificate: () => shown,
      status: 404,
    },
    {
      name: 'of a subject that only begins like it does not',
      mtls: { subjects: ['CN=kube-apiserver'] },
      certificate: () => shown,
      status: 404,
    },
    {
      name: 'that nobody has checked does not',
      mtls: { subjects: [subject] },
      certificate: () => undefined,
      status: 404,
    },
    { name: 'on a runtime that has none does not', mtls: { subjects: [subject] }, status: 404 },
  ])('$name', async ({ mtls, certificate, status }) => {
    const { post, lines } = setUp([{ ...BASE, name: 'prod', mtls }])
    expect((await post('prod', { certificate })).status).toBe(status)
    if (status === 404) {
      expect(lines).toMatchObject([{ event: 'refused', refusal: 'certificate', cluster: 'prod' }])
    }
  })

  test('are not read for a caller without a token: the time would tell which clusters there are', async () => {
    let reads = 0
    const { app } = setUp([{ ...BASE, name: 'prod', mtls: { subjects: [subject] } }])
    const certificate = () => {
      reads++
      return shown
    }
    const url = 'https://functions.example/v1/prod/wrong/ivpol/validate'
    await handleRequest(app, new Request(url, { method: 'POST' }), { certificate })
    expect(reads).toBe(0)
  })

  test.each([
    { name: 'verified and not revoked', changes: {}, counts: true },
    { name: 'revoked', changes: { certRevoked: '1' }, counts: false },
    { name: 'of unknown revocation', changes: { certRevoked: '' }, counts: false },
    {
      name: 'of another authority',
      changes: { certVerified: 'FAILED:self signed' },
      counts: false,
    },
    { name: 'not there', changes: { certPresented: '0', certVerified: 'NONE' }, counts: false },
  ])('on Workers one that is $name counts: $counts', ({ changes, counts }) => {
    const auth = {
      certPresented: '1',
      certVerified: 'SUCCESS',
      certRevoked: '0',
      certFingerprintSHA256: shown.fingerprint.toUpperCase(),
      certSubjectDNRFC2253: subject,
      ...changes,
    }
    expect(getVerifiedCertificate(auth)).toEqual(counts ? shown : undefined)
    expect(getVerifiedCertificate(undefined)).toBeUndefined()
  })

  test.each([
    { name: 'that API Gateway has checked', clientCertPem: pemOf(client), status: 200 },
    { name: 'that is invalid', clientCertPem: 'x', status: 404 },
    { name: 'of no cluster', clientCertPem: undefined, status: 404 },
  ])('on Lambda one $name gets $status', async ({ clientCertPem, status }) => {
    const { app } = setUp([{ ...BASE, name: 'prod', mtls: { fingerprints: [shown.fingerprint] } }])
    const authentication = clientCertPem === undefined ? null : { clientCert: { clientCertPem } }
    const event = {
      version: '2.0',
      rawPath: `/v1/prod/${TOKEN}/ivpol/validate`,
      // Callers can forge headers.
      headers: {
        'content-type': 'application/json',
        'x-client-cert': encodeURIComponent(pemOf(client)),
      },
      requestContext: { http: { method: 'POST', sourceIp: '203.0.113.7' }, authentication },
      body: JSON.stringify(review()),
    }
    expect((await toLambdaHandler(app)(event, {})).statusCode).toBe(status)
  })

  test.each([
    { name: 'of the authority', certificate: client, status: 200 },
    {
      name: 'of the same name that signed itself',
      certificate: mint({ keyName: 'other', subject: [['2.5.4.3', 'kube-apiserver']] }),
      status: 404,
    },
    { name: 'of no cluster', certificate: undefined, status: 404 },
  ])('at a Node server one $name gets $status', async ({ certificate, status }) => {
    const own = await createDevCertificates({ hosts: ['localhost'] })
    const mtls = { subjects: [subject, 'CN=kube-apiserver'] }
    const { app } = setUp([
      { ...BASE, name: 'prod', mtls },
      { ...BASE, name: 'plain' },
    ])
    const tls = { key: own.key, cert: own.cert, clientCa: pemOf(authority) }
    const server = await startNodeServer({ app, tls, host: '127.0.0.1' })
    const shows = certificate && {
      cert: pemOf(certificate),
      key: certificate.keys.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
    }
    const call = (cluster: string) =>
      new Promise<number | undefined>((resolve, reject) => {
        const request = https.request(
          {
            host: '127.0.0.1',
            servername: 'localhost',
            port: server.port,
            path: `/v1/${cluster}/${TOKEN}/ivpol/validate`,
            method: 'POST',
            headers: { 'content-type': 'application/json' },
            ca: own.ca,
            ...shows,
          },
          (response) => {
            response.resume()
            resolve(response.statusCode)
          },
        )
        request.on('error', reject).end(JSON.stringify(review()))
      })
    expect([await call('prod'), await call('plain')]).toEqual([status, 200])
    await server.close()
  })
})

describe('audit mode', () => {
  const clusters = [
    { ...BASE, name: 'prod', mode: 'enforce' },
    { ...BASE, name: 'staging', mode: 'audit' },
  ]
  const told = 'would be denied, but this cluster is in audit mode: Policy a failed: no'

  test('lets in what another cluster is denied, and says so in the answer, the log and the events', async () => {
    const { post, lines, told: events } = setUp(clusters, () => denied('Policy a failed: no'))
    expect((await post('prod')).answer).toMatchObject({ allowed: false })
    const { answer } = await post('staging')
    expect(answer).toEqual({
      uid: answer.uid,
      allowed: true,
      warnings: [told],
      auditAnnotations: {
        'image-policy-audit-mode': told,
        'image-policy-set': answer.auditAnnotations['image-policy-set'],
      },
    })
    expect(lines).toMatchObject([
      { cluster: 'prod', verdict: 'deny', mode: undefined },
      { cluster: 'staging', verdict: 'allow', mode: 'audit', wouldDeny: 'Policy a failed: no' },
    ])
    expect(events).toMatchObject([
      { cluster: 'prod', mode: 'enforce', trace: TRACE },
      { cluster: 'staging', mode: 'audit', trace: TRACE },
    ])
    expect(events[1]?.decision.audited?.message).toBe('Policy a failed: no')
  })

  test('is said where the config is loaded, with its place, and when functions start', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    const file = path.join(folder, 'countersign.yaml')
    await writeFile(file, JSON.stringify(document(...clusters), null, 1))
    const { trust } = await readConfig(file)
    expect(trust.notes()).toContainEqual({
      path: expect.stringMatching(/countersign\.yaml:\d+:\d+$/),
      field: 'clusters[1].mode',
      message: 'cluster staging is in audit mode: denials become warnings and audit annotations',
    })
    await rm(folder, { recursive: true })
    const lines: Record<string, unknown>[] = []
    const log = (record: Readonly<Record<string, unknown>>) => lines.push(record)
    const deployment = { config: configOf(...clusters), policies: [], hash: '0' }
    const env = { SEAL: 'A'.repeat(44) }
    createApp(deployment, { env, log, hash: nodeHash, maxBodyBytes: 1 }, {})
    expect(lines).toEqual([{ level: 'warn', event: 'audit-mode', clusters: ['staging'] }])
  })

  test('changes nothing about what is let in anyway', async () => {
    const { answer } = await setUp(clusters, () => admitted({ warnings: ['w'] })).post('staging')
    expect(answer).toMatchObject({ allowed: true, warnings: ['w'] })
    expect(answer.auditAnnotations).not.toHaveProperty('image-policy-audit-mode')
  })

  test.each([
    { name: 'an error', body: undefined },
    { name: 'an object that cannot be read', body: { ...review(), request: { uid: 'u-1' } } },
  ])('lets in at $name, too, and says which', async ({ body }) => {
    const fail = () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'KMS is away'))
    const { answer } = await setUp(clusters, fail).post('staging', {}, body)
    expect(answer.allowed).toBe(true)
    expect(answer.warnings[0]).toMatch(/^would be denied, but this cluster is in audit mode: \S/)
  })
})
