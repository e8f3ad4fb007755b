import { type Bytes, fromBase64, fromUtf8, toBase64 } from '#shared/bytes.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_KMS_ANSWER_BYTES } from '#shared/limits/kms.ts'
import type { FetchPort, HashPort, KmsKey, KmsPort } from '#shared/ports.ts'
import { readResponseBody } from '#shared/registry/body.ts'
import { awsPartition } from '../aws-partition.ts'
import { signed } from '../sigv4.ts'
import type { AwsCredentials } from './aws.ts'
import { describeKmsError } from './aws-error.ts'
import { callKms } from './call.ts'

export interface DirectKmsOptions {
  fetch: FetchPort
  hash: HashPort
  now: () => number
  credentials: AwsCredentials
  /** Defaults to `KMS_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
}

type Members = Readonly<Record<string, unknown>>

/**
 * A KmsPort that speaks the JSON protocol of AWS KMS itself, with the retries and messages of
 * `createAwsKms`. Loading and setting up the SDK takes longer than all the rest of a cold start.
 */
export function createDirectKms(options: DirectKmsOptions): KmsPort {
  const run = <T>(
    operation: string,
    key: KmsKey,
    signal: AbortSignal,
    input: Members,
    read: (answer: Promise<Members>) => Promise<T>,
  ) =>
    callKms({
      doing: `KMS ${operation} of ${key.keyId} in ${key.region}`,
      signal,
      timeoutMs: options.callTimeoutMs ?? KMS_CALL_TIMEOUT_MS,
      // A fetch wraps the error that has the code.
      describe: (thrown) =>
        describeKmsError(thrown instanceof TypeError ? (thrown.cause ?? thrown) : thrown),
      send: (attempt) => read(exchange(options, operation, key, input, attempt)),
    })
  return {
    getPublicKey: (key, signal) =>
      run('GetPublicKey', key, signal, {}, async (pending) => {
        const answer = await pending
        const { KeyId, KeySpec, CustomerMasterKeySpec, KeyUsage, SigningAlgorithms } = answer
        return {
          spki: bytesIn(answer, 'PublicKey'),
          // The older name is the only one that some implementations of KMS send.
          keySpec: textOf(KeySpec ?? CustomerMasterKeySpec),
          keyUsage: textOf(KeyUsage),
          signingAlgorithms: Array.isArray(SigningAlgorithms) ? SigningAlgorithms.map(textOf) : [],
          ...(typeof KeyId === 'string' && { keyArn: KeyId }),
        }
      }),
    verify(key, call, signal) {
      const input = {
        MessageType: 'digest' in call ? 'DIGEST' : 'RAW',
        Message: toBase64('digest' in call ? call.digest : call.message),
        Signature: toBase64(call.signature),
        SigningAlgorithm: call.algorithm,
      }
      return run('Verify', key, signal, input, async (pending) => {
        try {
          return (await pending).SignatureValid === true
        } catch (thrown) {
          if (thrown instanceof Error && thrown.name === 'KMSInvalidSignatureException')
            return false
          throw thrown
        }
      })
    },
    generateMac(key, message, signal) {
      const input = { Message: toBase64(message), MacAlgorithm: 'HMAC_SHA_256' }
      return run('GenerateMac', key, signal, input, async (answer) => bytesIn(await answer, 'Mac'))
    },
  }
}

/** The members of a 200. Other answers are thrown in the SDK's shape, which `describeKmsError` reads. */
async function exchange(
  { fetch, hash, now, credentials }: DirectKmsOptions,
  operation: string,
  { keyId, region, endpoint }: KmsKey,
  input: Members,
  signal: AbortSignal,
): Promise<Members> {
  const { host, origin } = new URL(
    endpoint ?? `https://kms.${region}.${awsPartition(region).domain}`,
  )
  const body = JSON.stringify({ KeyId: keyId, ...input })
  const headers = {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': `TrentService.${operation}`,
  }
  const response = await fetch(`${origin}/`, {
    method: 'POST',
    headers: signed({ host, region, service: 'kms', headers, body }, credentials, hash, now()),
    body,
    redirect: 'manual',
    signal,
  })
  const reader = { signal, onBytes() {} }
  const answer = membersOf(await readResponseBody(response, MAX_KMS_ANSWER_BYTES, reader, 'KMS'))
  if (response.status === 200) return answer
  // The type may be written as `namespace#Name:address`.
  const type = response.headers.get('x-amzn-errortype') ?? textOf(answer.__type ?? answer.code)
  throw Object.assign(new Error(textOf(answer.message ?? answer.Message)), {
    name: type.split(/[,:]/, 1)[0]?.split('#').at(-1) || 'Unknown',
    $metadata: { httpStatusCode: response.status },
  })
}

function membersOf(bytes: Bytes): Members {
  try {
    return Object(JSON.parse(fromUtf8(bytes)))
  } catch {
    // A gateway answers with HTML. Its status, or the missing member, says enough.
    return {}
  }
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** A member KMS always sends. Its absence means something else answered. */
function bytesIn(answer: Members, name: string): Bytes {
  const bytes = fromBase64(textOf(answer[name]))
  if (bytes === undefined || bytes.length === 0) throw new Error(`the answer has no ${name}`)
  return bytes
}
