import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { type AwsKmsOptions, createAwsKms } from '#functions/adapters/kms/aws.ts'
import { describeKmsError } from '#functions/adapters/kms/aws-error.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { utf8 } from '#shared/bytes.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { KmsKey } from '#shared/ports.ts'
import { holdTimers, isTimeout } from '#test/fakes/timers.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { kmsContract } from './contract.ts'

const SECRET = 'correct-horse-battery-staple'
const CREDENTIALS = {
  accessKeyId: 'AKIALOCAL',
  secretAccessKey: SECRET,
  sessionToken: `${SECRET}-token`,
}
const SIGNAL = () => new AbortController().signal

let kms: KmsEmulator
beforeAll(async () => {
  kms = await startKms()
})
afterEach(() => kms.fail(undefined))
afterAll(() => kms.close())

const portOf = (options: AwsKmsOptions = {}) =>
  createAwsKms({ callTimeoutMs: 20_000, credentials: CREDENTIALS, fetch: nodeFetch, ...options })
const keyOf = (keyId: string): KmsKey => ({ keyId, region: kms.region, endpoint: kms.url })
const made = (spec: string, usage: string) => kms.createKey({ spec, usage })

/** `CODE message` of a failure. */
async function errorOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'no error',
    (error: AdmissionError) => `${error.code} ${error.message}`,
  )
}

describe('every implementation of KMS', () => kmsContract(() => kms.url))

describe('createAwsKms', () => {
  test('takes credentials from a function, and the endpoint from the environment', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const port = createAwsKms({
      callTimeoutMs: 20_000,
      credentials: async () => CREDENTIALS,
      env: { AWS_ENDPOINT_URL_KMS: kms.url },
    })
    const key = { keyId: id, region: kms.region }
    expect((await port.getPublicKey(key, SIGNAL())).keySpec).toBe('ECC_NIST_P256')
  })

  test('does not wait for credentials that never come', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const port = portOf({
      credentials: () => new Promise(() => {}),
      callTimeoutMs: 50,
      setupMs: 50,
    })
    expect(await errorOf(port.getPublicKey(keyOf(id), SIGNAL()))).toBe(
      `KMS_UNAVAILABLE KMS GetPublicKey of ${id} in eu-central-1: no AWS credentials in time`,
    )
  })

  test('tells a right signature of a digest from a wrong one', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const { KMS } = await import('@aws-sdk/client-kms')
    const client = new KMS({ region: kms.region, endpoint: kms.url, credentials: CREDENTIALS })
    const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', utf8('a')))
    const { Signature } = await client.sign({
      KeyId: id,
      Message: digest,
      MessageType: 'DIGEST',
      SigningAlgorithm: 'ECDSA_SHA_256',
    })
    client.destroy()
    const signature = new Uint8Array(Signature ?? [])
    const call = { digest, signature, algorithm: 'ECDSA_SHA_256' }
    const port = portOf()
    expect(await port.verify(keyOf(id), call, SIGNAL())).toBe(true)
    const wrong = { ...call, digest: digest.toReversed() }
    expect(await port.verify(keyOf(id), wrong, SIGNAL())).toBe(false)
  })

  test.each([
    { name: 'one throttled call', error: { kind: 'throttle', times: 1 } },
    {
      name: 'one internal error',
      error: { kind: 'error', type: 'KMSInternalException', times: 1 },
    },
    {
      name: 'one timeout of a dependency',
      error: { kind: 'error', type: 'DependencyTimeoutException', times: 1 },
    },
    {
      name: 'one unavailable key',
      error: { kind: 'error', type: 'KeyUnavailableException', times: 1 },
    },
  ] as const)('gets over $name', async ({ error }) => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const before = kms.calls.GetPublicKey ?? 0
    kms.fail(error)
    expect((await portOf().getPublicKey(keyOf(id), SIGNAL())).keySpec).toBe('ECC_NIST_P256')
    expect(kms.calls.GetPublicKey).toBe(before + 2)
  })

  test.each([
    {
      name: 'throttling',
      error: { kind: 'throttle', times: 9 },
      reason: 'KMS throttles (ThrottlingException)',
      tries: 2,
    },
    {
      name: 'an internal error',
      error: { kind: 'error', type: 'KMSInternalException', times: 9 },
      reason: 'KMS failed (KMSInternalException)',
      tries: 2,
    },
    {
      name: 'no connection',
      error: { kind: 'down' },
      reason: 'the connection failed (ECONNRESET)',
      tries: 2,
    },
  ] as const)('says KMS_UNAVAILABLE after two tries of $name', async ({ error, reason, tries }) => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const before = kms.calls.GetPublicKey ?? 0
    kms.fail(error)
    const message = await errorOf(portOf().getPublicKey(keyOf(id), SIGNAL()))
    const prefix = `KMS_UNAVAILABLE KMS GetPublicKey of ${id} in eu-central-1: `
    expect(message.slice(0, prefix.length)).toBe(prefix)
    expect(message.slice(prefix.length)).toEqual(reason)
    expect(kms.calls.GetPublicKey).toBe(before + tries)
  })

  test('says KMS_UNAVAILABLE after one try when no answer comes in time', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const before = kms.calls.GetPublicKey ?? 0
    kms.fail({ kind: 'slow', ms: 60_000 })
    holdTimers((ms) => (ms === 50 ? (kms.calls.GetPublicKey ?? 0) === before : isTimeout(ms)))
    const message = await errorOf(portOf({ callTimeoutMs: 50 }).getPublicKey(keyOf(id), SIGNAL()))
    expect(message).toBe(
      `KMS_UNAVAILABLE KMS GetPublicKey of ${id} in eu-central-1: no response in time`,
    )
    expect(kms.calls.GetPublicKey).toBe(before + 1)
  })

  test('says DEADLINE_EXCEEDED when the request ends, before or during the call', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const expected = `DEADLINE_EXCEEDED KMS GetPublicKey of ${id} in eu-central-1: no time left`
    expect(await errorOf(portOf().getPublicKey(keyOf(id), AbortSignal.abort()))).toBe(expected)
    kms.fail({ kind: 'slow', ms: 60_000 })
    const controller = new AbortController()
    const calling = errorOf(portOf().getPublicKey(keyOf(id), controller.signal))
    controller.abort()
    expect(await calling).toBe(expected)
  })

  test.each([
    { type: 'NotFoundException', reason: 'no such key or alias' },
    { type: 'DisabledException', reason: 'the key is disabled' },
    {
      type: 'KMSInvalidStateException',
      reason: 'the key is in an invalid state, such as pending deletion',
    },
    { type: 'InvalidKeyUsageException', reason: 'the key usage does not allow this operation' },
    {
      type: 'UnsupportedOperationException',
      reason: 'this key type does not support the operation',
    },
    { type: 'InvalidArnException', reason: 'the ARN is not valid' },
    {
      type: 'AccessDeniedException',
      reason: `${STATUS_SAYS.accessDenied}; grant the function this operation on the key`,
    },
    { type: 'InvalidGrantTokenException', reason: 'the grant token is not valid' },
    { type: 'UnrecognizedClientException', reason: 'HTTP 400' },
  ])('says KMS_REFUSED after one try of $type', async ({ type, reason }) => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const before = kms.calls.GetPublicKey ?? 0
    kms.fail({ kind: 'error', type, times: 9 })
    expect(await errorOf(portOf().getPublicKey(keyOf(id), SIGNAL()))).toBe(
      `KMS_REFUSED KMS GetPublicKey of ${id} in eu-central-1: ${reason} (${type})`,
    )
    expect(kms.calls.GetPublicKey).toBe(before + 1)
  })

  test('says KMS_REFUSED when the key is of another region than the credentials are signed for', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    const key = { ...keyOf(id), region: 'us-east-1' }
    expect(await errorOf(portOf().getPublicKey(key, SIGNAL()))).toBe(
      `KMS_REFUSED KMS GetPublicKey of ${id} in us-east-1: HTTP 400 (InvalidSignatureException)`,
    )
  })

  test.each([
    { name: 'a page that is not JSON', status: 200, body: '<html>', code: 'KMS_UNAVAILABLE' },
    { name: 'an answer without a key', status: 200, body: '{}', code: 'KMS_UNAVAILABLE' },
    { name: 'a gateway that fails', status: 502, body: '<html>', code: 'KMS_UNAVAILABLE' },
    { name: 'a proxy that refuses', status: 403, body: '<html>', code: 'KMS_REFUSED' },
  ])('is not taken in by $name', async ({ status, body, code }) => {
    const server = createServer((_, response) => response.writeHead(status).end(body))
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    const key = { keyId: 'alias/a', region: 'eu-central-1', endpoint: `http://127.0.0.1:${port}` }
    const message = await errorOf(portOf().getPublicKey(key, SIGNAL()))
    server.close()
    server.closeAllConnections()
    expect(message.split(' ')[0]).toBe(code)
  })

  test('says nothing of its credentials in any error', async () => {
    const { id } = await made('ECC_NIST_P256', 'SIGN_VERIFY')
    for (const type of [
      'AccessDeniedException',
      'InvalidSignatureException',
      'ThrottlingException',
    ]) {
      kms.fail({ kind: 'error', type, times: 9 })
      const message = await errorOf(portOf().getPublicKey(keyOf(id), SIGNAL()))
      expect(message).not.toContain(SECRET)
      expect(message).not.toContain('AKIALOCAL')
    }
  })
})

describe('describeKmsError', () => {
  test.each([
    {
      name: 'a failed credential provider',
      thrown: named('CredentialsProviderError'),
      retry: false,
      reason: 'no AWS credentials could be loaded',
    },
    {
      name: 'a refused connection',
      thrown: Object.assign(new Error(), { code: 'ECONNREFUSED' }),
      retry: true,
      reason: 'the connection failed (ECONNREFUSED)',
    },
    {
      name: 'a failed fetch',
      thrown: new TypeError('fetch failed'),
      retry: true,
      reason: 'the connection failed (TypeError)',
    },
    {
      name: 'a status of 503',
      thrown: Object.assign(named('Odd'), { $metadata: { httpStatusCode: 503 } }),
      retry: true,
      reason: 'HTTP 503 (Odd)',
    },
    {
      name: 'a status of 429',
      thrown: Object.assign(named('Odd'), { $metadata: { httpStatusCode: 429 } }),
      retry: true,
      reason: 'HTTP 429 (Odd)',
    },
    {
      name: 'a thrown string',
      thrown: 'odd',
      retry: true,
      reason: 'invalid response (unknown error)',
    },
    {
      name: 'an error whose name is prose',
      thrown: named('token=abc'),
      retry: true,
      reason: 'invalid response (unknown error)',
    },
    {
      name: 'nothing',
      thrown: undefined,
      retry: true,
      reason: 'invalid response (unknown error)',
    },
  ])('takes $name for an outage', ({ thrown, retry, reason }) => {
    expect(describeKmsError(thrown)).toEqual({ code: 'KMS_UNAVAILABLE', reason, retry })
  })

  function named(name: string): Error {
    return Object.assign(new Error('secret'), { name })
  }
})
