import { constants, createHash, verify } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createCloudKeys } from '#functions/adapters/kms/cloud.ts'
import { computeCrc32c } from '#functions/adapters/kms/google/crc32c.ts'
import { utf8 } from '#shared/bytes.ts'
import type { GoogleKms } from '#shared/deployment/config.ts'
import type { AdmissionError } from '#shared/errors.ts'
import { KMS_CALL_TIMEOUT_MS } from '#shared/limits/kms.ts'
import type { GoogleKey } from '#shared/ports.ts'
import { importCloudKey } from '#shared/signature/keys/kms-cloud.ts'
import { KEY_RING } from '#test/fakes/google/kms.ts'
import { SERVICE_ACCOUNT_KEY } from '#test/fakes/google/logins.ts'
import { startGoogle } from '#test/fakes/google/server.ts'
import { allowTimeout, useHeldTimers } from '#test/fakes/timers.ts'
import { testVariants } from '#test/runner/variants.ts'

useHeldTimers()

const KEY = { service: 'google', name: `${KEY_RING}/cryptoKeys/release` } as const
const FIRST = { ...KEY, version: '1' }
const MESSAGE = utf8('payload')
const DIGEST = {
  algorithm: { scheme: 'ECDSA', hash: 'sha256' },
  digest: new Uint8Array(32),
} as const

const getSignal = () => new AbortController().signal
const describeError = ({ code, message }: AdmissionError) => `${code}: ${message}`

async function start(settings: GoogleKms = {}, account: object = {}) {
  const google = await startGoogle()
  onTestFinished(() => google.close())
  const env = { KEY: JSON.stringify({ ...SERVICE_ACCOUNT_KEY, ...account }) }
  const port = createCloudKeys(
    { google: { serviceAccountKeyEnv: 'KEY', ...settings } },
    { env, fetch: google.fetch },
  )
  /** The version that was found, or the code and message of the error. */
  const find = (key: GoogleKey = FIRST) =>
    port.getPublicKey(key, getSignal()).then(({ version }) => version, describeError)
  return { google, kms: google.kms, port, find }
}

test.each([
  ['', '0'],
  ['123456789', `${0xe3069283}`],
  ['\0'.repeat(32), `${0x8a9136aa}`],
])('CRC-32C of %j is as in RFC 3720', (text, checksum) => {
  expect(computeCrc32c(utf8(text))).toBe(checksum)
})

describe('a key in Cloud KMS', () => {
  testVariants(
    [
      'EC_SIGN_P256_SHA256',
      'EC_SIGN_P384_SHA384',
      ...['PKCS1', 'PSS'].flatMap((padding) =>
        ['2048_SHA256', '3072_SHA256', '4096_SHA256', '4096_SHA512'].map(
          (size) => `RSA_SIGN_${padding}_${size}`,
        ),
      ),
    ],
    (name) => !/3072|4096/.test(name),
  )('of %s signs and verifies with its hash and padding', async (name) => {
    const { kms, port } = await start()
    const { pem } = kms.addVersion('release', name)
    const found = await port.getPublicKey(FIRST, getSignal())
    const algorithm = found.algorithms[0]!
    const digest = new Uint8Array(createHash(algorithm.hash).update(MESSAGE).digest())
    const signature = await port.sign(FIRST, { algorithm, digest }, getSignal())
    const padding = name.includes('PSS') ? constants.RSA_PKCS1_PSS_PADDING : undefined
    expect(verify(`sha${name.slice(-3)}`, MESSAGE, { key: pem, padding }, signature)).toBe(true)
    const key = await importCloudKey(found, KEY)
    expect(await key.verify(MESSAGE, signature)).toBeDefined()
    expect(await key.verify(utf8('other'), signature)).toBeUndefined()
  })

  test('for PSS does not verify PKCS #1, though the public key is the same', async () => {
    const { kms, port } = await start()
    kms.addVersion('release', 'RSA_SIGN_PKCS1_2048_SHA256')
    kms.addVersion('release', 'RSA_SIGN_PSS_2048_SHA256')
    const digest = new Uint8Array(createHash('sha256').update(MESSAGE).digest())
    const signature = await port.sign(FIRST, { ...DIGEST, digest }, getSignal())
    const key = await importCloudKey(await port.getPublicKey(KEY, getSignal()), KEY)
    expect(await key.verify(MESSAGE, signature)).toBeUndefined()
  })

  test.each([
    'EC_SIGN_ED25519',
    'EC_SIGN_SECP256K1_SHA256',
    'RSA_SIGN_RAW_PKCS1_2048',
    'RSA_DECRYPT_OAEP_2048_SHA256',
  ])('of %s is not supported', async (name) => {
    const { kms, find } = await start()
    kms.addVersion('release', name)
    expect(await find()).toMatch(new RegExp(`^KEY_INVALID: .*${name} is not supported`))
  })

  test('stands for its highest enabled version, by number and across pages', async () => {
    const { kms, port, find } = await start()
    const versions = Array.from({ length: 11 }, () => kms.addVersion('release'))
    for (const index of [2, 3, 4, 5, 6, 10]) versions[index]!.state = 'DISABLED'
    kms.maxPageSize = 2
    expect(await port.listVersions(KEY, 2, getSignal())).toEqual(['10', '9', '8', '2', '1'])
    expect(await find(KEY)).toBe('10')
    kms.maxPageSize = 1
    expect(await find(KEY)).toMatch(/^KMS_REFUSED: .*more than 4 pages/)
  })

  test.each(['DISABLED', 'DESTROYED', 'DESTROY_SCHEDULED', 'PENDING_GENERATION'] as const)(
    'whose version is %s is refused',
    async (state) => {
      const { kms, port, find } = await start()
      kms.addVersion('release').state = state
      expect(await find()).toBe(
        `KMS_REFUSED: Google Cloud key ${KEY.name}, version 1: the version is not enabled, or the key is not for signing (HTTP 400 FAILED_PRECONDITION KEY_${state})`,
      )
      expect(await find(KEY)).toMatch(/^KMS_REFUSED: .*no version is enabled$/)
      await expect(port.sign(FIRST, DIGEST, getSignal())).rejects.toThrow(`KEY_${state}`)
    },
  )

  test('with a version needs only viewPublicKey', async () => {
    const { kms, find } = await start()
    kms.addVersion('release')
    kms.permissions.clear()
    expect(await find()).toContain('grant the login cloudkms.cryptoKeyVersions.viewPublicKey')
    kms.permissions.add('cloudkms.cryptoKeyVersions.viewPublicKey')
    expect(await find()).toBe('1')
    expect(await find(KEY)).toMatch(/^KMS_REFUSED: .*cloudkms.cryptoKeyVersions.list/)
    expect(await find({ ...KEY, version: '2' })).toMatch(/^KMS_REFUSED: .*no such key or version/)
  })

  test.each([undefined, 'https://cloudkms.europe-west3.rep.googleapis.com'])(
    'is read at the endpoint %s, with one login and the quota project',
    async (endpoint) => {
      const { google, kms, find } = await start(endpoint ? { endpoint } : {}, {
        quota_project_id: 'billing',
      })
      kms.addVersion('release')
      expect(await find(KEY)).toBe('1')
      const origin = endpoint ?? 'https://cloudkms.googleapis.com'
      expect(google.origins).toEqual(['https://oauth2.googleapis.com', origin, origin])
      expect(google.requests.at(-1)?.headers['x-goog-user-project']).toBe('billing')
    },
  )

  test('is read with a new token after one was revoked', async () => {
    const { google, kms, find } = await start()
    kms.addVersion('release')
    await find()
    google.logins.grants.clear()
    expect(await find()).toMatch(/^KMS_REFUSED: .*the access token was not accepted/)
    expect(await find()).toBe('1')
  })

  test('is refused with its login', async () => {
    const { find } = await start({}, { client_email: 'other@shop.iam.gserviceaccount.com' })
    expect(await find()).toMatch(/^KMS_REFUSED: .*could not log in: .*400 invalid_grant$/)
  })
})

describe('Cloud KMS is unavailable', () => {
  const status = (status: number, body = '') => ({ kind: 'status', status, body }) as const
  test.each([
    { name: 'is down', failure: { kind: 'down' }, says: 'connection failed' },
    { name: 'throttles', failure: status(429), says: '429' },
    { name: 'fails', failure: status(503, 's3cr3t'), says: '503' },
    { name: 'answers HTML', failure: status(200, '<p>s3cr3t'), says: 'JSON' },
    { name: 'answers nothing', failure: status(200, '{}'), says: 'response' },
    {
      name: 'redirects',
      failure: { kind: 'redirect', to: 'https://a.example/' },
      says: 'redirect',
    },
  ] as const)('if it or its login $name', async ({ failure, says }) => {
    for (const on of [/^POST \/token/, /publicKey$/]) {
      const { google, kms, find } = await start()
      kms.addVersion('release')
      const stop = google.failures.add(failure, { on })
      const told = await find()
      expect(told).toMatch(/^KMS_UNAVAILABLE: Google Cloud key /)
      expect(told).toContain(says)
      expect(told).not.toContain('s3cr3t')
      expect(google.origins).not.toContain('https://a.example')
      stop()
      expect(await find()).toBe('1')
    }
  })

  test('if something else refuses in its place', async () => {
    const { google, kms, find } = await start()
    kms.addVersion('release')
    google.failures.add(status(403, '<p>'), { on: /publicKey$/ })
    expect(await find()).toMatch(/^KMS_UNAVAILABLE: .*not from Cloud KMS$/)
  })

  test.each([
    { failure: { kind: 'stall' }, says: 'no response in time' },
    { failure: { kind: 'endless' }, says: 'too large' },
  ] as const)('if its answer is $failure.kind', async ({ failure, says }) => {
    const { google, find } = await start()
    google.failures.add(failure, { on: /publicKey$/ })
    if (failure.kind === 'stall') allowTimeout(KMS_CALL_TIMEOUT_MS)
    expect(await find()).toMatch(new RegExp(`^KMS_UNAVAILABLE: .*${says}`))
  })

  const other = `${KEY_RING}/cryptoKeys/other/cryptoKeyVersions/1`
  test.each<[string, 'read' | 'list' | 'sign', object]>([
    ['a wrong checksum', 'read', { pemCrc32c: '1' }],
    ['no checksum', 'read', { pemCrc32c: undefined }],
    ['another key', 'read', { name: other }],
    ['another version', 'read', { name: `${KEY.name}/cryptoKeyVersions/2` }],
    ['another key', 'list', { cryptoKeyVersions: [{ name: other, state: 'ENABLED' }] }],
    ['no list', 'list', { cryptoKeyVersions: 1 }],
    ['a wrong checksum', 'sign', { signatureCrc32c: '1' }],
    ['an unchecked digest', 'sign', { verifiedDigestCrc32c: undefined }],
    ['another key', 'sign', { name: other }],
  ])('if it answers with %s to a %s', async (_, action, members) => {
    const { google, kms, port } = await start()
    kms.addVersion('release')
    google.tamper = (body) => ({ ...body, ...members })
    const calls = {
      read: () => port.getPublicKey(FIRST, getSignal()),
      list: () => port.listVersions(KEY, 5, getSignal()),
      sign: () => port.sign(FIRST, DIGEST, getSignal()),
    }
    const told = await calls[action]().then(() => 'ok', describeError)
    expect(told).toMatch(/^KMS_UNAVAILABLE: .*invalid response/)
  })
})
