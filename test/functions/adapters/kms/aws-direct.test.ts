import { GenerateMacCommand, KMSClient } from '@aws-sdk/client-kms'
import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { AwsCredentials } from '#functions/adapters/kms/aws.ts'
import { createDirectKms } from '#functions/adapters/kms/aws-direct.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import type { FetchInit, KmsKey } from '#shared/ports.ts'

const KEYS = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'a/b+c=' }
const SESSION = { ...KEYS, sessionToken: 'IQoJ//a+b==' }
const NOW = new Date('2026-01-31T23:59:59.999Z')
const MESSAGE = utf8('a message')

/** The request of our client. Nothing is sent. */
async function ours(key: KmsKey, credentials: AwsCredentials) {
  let sent: FetchInit & { url: string } = { url: '' }
  const fetch = async (url: string, init: FetchInit) => {
    sent = { url, ...init }
    return Response.json({ Mac: 'AAAA' })
  }
  const kms = createDirectKms({ fetch, hash: nodeHash, now: () => NOW.getTime(), credentials })
  await kms.generateMac(key, MESSAGE, new AbortController().signal)
  return sent
}

interface SdkRequest {
  method: string
  protocol: string
  hostname: string
  path: string
  headers: Record<string, string>
  body: Uint8Array
}

/** The request of the SDK, and its signer. Nothing is sent. */
async function theirs({ keyId, region, endpoint }: KmsKey, credentials: AwsCredentials) {
  const client = new KMSClient({
    region,
    credentials: { ...credentials },
    ...(endpoint && { endpoint }),
    maxAttempts: 1,
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
    ignoreConfiguredEndpointUrls: true,
    requestHandler: { handle: (request: SdkRequest) => Promise.reject({ request }) },
  })
  const input = { KeyId: keyId, Message: MESSAGE, MacAlgorithm: 'HMAC_SHA_256' } as const
  const { request }: { request: SdkRequest } = await client
    .send(new GenerateMacCommand(input))
    .catch((thrown) => thrown)
  return { request, signer: await client.config.signer() }
}

describe.each([
  ['long-lived keys', KEYS],
  ['a session', SESSION],
])('with %s', (_, credentials) => {
  test.each<Omit<KmsKey, 'keyId'>>([
    ...[
      'eu-central-1',
      'us-gov-west-1',
      'cn-northwest-1',
      'eusc-de-east-1',
      'us-iso-east-1',
      'us-isob-east-1',
      'us-isof-south-1',
      'eu-isoe-west-1',
      'xx-unknown-9',
    ].map((region) => ({ region })),
    { region: 'eu-west-1', endpoint: 'https://kms.example.com:8443' },
    { region: 'eu-west-1', endpoint: 'http://[::1]:4566' },
  ])('the request for %j has the address, body and signature of the SDK', async (where) => {
    const key = { keyId: 'alias/seal', ...where }
    const { url, method, headers, body } = await ours(key, credentials)
    const { request, signer } = await theirs(key, credentials)
    const { host = '', 'content-type': type = '', 'x-amz-target': target = '' } = request.headers
    expect([method, url]).toEqual([request.method, `${request.protocol}//${host}${request.path}`])
    expect(JSON.parse(String(body))).toEqual(JSON.parse(fromUtf8(request.body)))
    // The SDK adds headers that KMS does not need, so it signs ours.
    const unsigned = { host, 'content-type': type, 'x-amz-target': target }
    const signed = await signer.sign(
      { ...request, headers: unsigned, body },
      { signingDate: NOW, unsignableHeaders: new Set(['x-amz-content-sha256']) },
    )
    const { 'x-amz-content-sha256': _checksum, ...expected } = signed.headers
    expect({ host, ...headers }).toEqual(expected)
  })
})
