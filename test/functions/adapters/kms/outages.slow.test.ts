import { createServer, type IncomingMessage } from 'node:http'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { type AwsKmsOptions, createAwsKms } from '#functions/adapters/kms/aws.ts'
import type { AdmissionError } from '#shared/errors.ts'
import { KMS_CALL_TIMEOUT_MS } from '#shared/limits/kms.ts'
import { createKmsKeys, KMS_KEY_TTL_MS, KMS_STALE_MS } from '#shared/signature/keys/kms.ts'
import { derOf, keyPair, never } from '#test/shared/signature/setup.ts'

const CREDENTIALS = { accessKeyId: 'test', secretAccessKey: 'test' }
const KEY = {
  PublicKey: Buffer.from(derOf(keyPair('P-256').publicKey)).toString('base64'),
  KeySpec: 'ECC_NIST_P256',
  KeyUsage: 'SIGN_VERIFY',
  SigningAlgorithms: ['ECDSA_SHA_256'],
}

interface Refusal {
  status: number
  type?: string
  message?: string
}

/** Keys from a KMS that gives its key unless `refuse` says otherwise. Its clock may be ahead. */
async function keysFrom(
  refuse: (request: IncomingMessage) => Refusal | undefined,
  { aheadMs = 0, ...options }: AwsKmsOptions & { aheadMs?: number } = {},
) {
  const server = createServer((request, response) => {
    const { status = 200, type, message } = refuse(request) ?? {}
    response.writeHead(status, { date: new Date(Date.now() + aheadMs).toUTCString() })
    response.end(JSON.stringify(status === 200 ? KEY : { __type: type, message }))
  })
  const host = `127.0.0.1:${await listenLocally(server)}`
  onTestFinished(() => closeServer(server))
  const clock = { now: 0 }
  const keys = createKmsKeys({
    port: createAwsKms({ callTimeoutMs: 20_000, credentials: CREDENTIALS, ...options }),
    now: () => clock.now,
    region: 'eu-central-1',
    endpoints: [`http://${host}`],
  })
  const ask = () =>
    keys.publicKey(`awskms://${host}/alias/release`, never()).then(
      ({ name }) => name,
      ({ code, message }: AdmissionError) => `${code}: ${message.split(': ').at(-1)}`,
    )
  return { ask, clock }
}

const SIGNATURE = { status: 400, type: 'InvalidSignatureException' }
const CLOCK = 'the clock of this machine is wrong'

describe('a key that KMS gave before', () => {
  test.each<Refusal & { says: string }>([
    { status: 408, type: 'RequestTimeoutException', says: 'the request timed out' },
    { status: 400, type: 'RequestTimeout', says: 'the request timed out' },
    { status: 400, type: 'RequestAbortedException', says: 'the request was aborted' },
    { status: 408, says: 'HTTP 408' },
    { status: 400, type: 'RequestExpired', says: CLOCK },
    { status: 403, type: 'RequestTimeTooSkewed', says: CLOCK },
    { ...SIGNATURE, message: 'Signature expired: 20260101T000000Z is now earlier', says: CLOCK },
    { ...SIGNATURE, message: 'Signature not yet current: 20260101T000000Z', says: CLOCK },
    { status: 400, type: 'ExpiredTokenException', says: 'the AWS credentials have expired' },
    { status: 403, type: 'ExpiredToken', says: 'the AWS credentials have expired' },
  ])('stays for a while after $status $type, which means: $says', async ({ says, ...refusal }) => {
    const { ask, clock } = await keysFrom(() => (clock.now > 0 ? refusal : undefined))
    await ask()
    clock.now += KMS_KEY_TTL_MS
    expect(await ask()).toBe('ECDSA P-256')
    clock.now += KMS_STALE_MS
    expect(await ask()).toContain(`KMS_UNAVAILABLE: ${says}`)
  })

  test.each<Refusal & { aheadMs?: number }>([
    { ...SIGNATURE, message: 'The request signature we calculated does not match' },
    { status: 400, type: 'UnrecognizedClientException' },
    { status: 400, type: 'AccessDeniedException', aheadMs: 3_600_000 },
    { status: 400, type: 'DisabledException', message: 'Signature expired' },
  ])('goes at once after $type', async ({ aheadMs = 0, ...refusal }) => {
    const { ask, clock } = await keysFrom(() => (clock.now > 0 ? refusal : undefined), { aheadMs })
    await ask()
    clock.now += KMS_KEY_TTL_MS
    expect(await ask()).toMatch(/^KMS_REFUSED: /)
  })
})

test('a machine whose clock is wrong gets its key on the second try, by the clock of KMS', async () => {
  const aheadMs = 3_600_000
  const isTimely: boolean[] = []
  const refuse = ({ headers }: IncomingMessage) => {
    const date = String(headers['x-amz-date']).replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:')
    isTimely.push(Date.parse(date) > Date.now() + aheadMs / 2)
    return isTimely.at(-1) ? undefined : { ...SIGNATURE, message: 'Signature expired: …' }
  }
  const { ask } = await keysFrom(refuse, { aheadMs })
  expect(await ask()).toBe('ECDSA P-256')
  expect(isTimely).toEqual([false, true])
})

test('the time until a request is sent does not count against KMS', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const credentials = async () => {
    vi.advanceTimersByTime(KMS_CALL_TIMEOUT_MS + 1)
    return CREDENTIALS
  }
  const options = { credentials, callTimeoutMs: KMS_CALL_TIMEOUT_MS }
  const { ask } = await keysFrom(() => undefined, options)
  expect(await ask()).toBe('ECDSA P-256')
})
