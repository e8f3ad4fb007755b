import { ECRClient, GetAuthorizationTokenCommand } from '@aws-sdk/client-ecr'
import { fromBase64, fromUtf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_TOKEN_BYTES, MAX_TRIES, REGISTRY_CALL_TIMEOUT_MS } from '#shared/limits/registry.ts'
import { withTimeout } from '#shared/timeout.ts'
import { type AwsPlatform, type AwsService, getAwsClient } from '../aws/client.ts'
import { describeAwsError, loadCredentials } from '../aws/errors.ts'
import type { ExpiringCredential } from '../login/cache.ts'
import type { EcrApi } from './hosts.ts'

/** What both services return. */
interface EcrToken {
  authorizationToken?: string | undefined
  expiresAt?: Date | undefined
}

const ECR: AwsService<ECRClient> = {
  id: 'ECR',
  maxResponseBytes: MAX_TOKEN_BYTES,
  tooLarge: 'REGISTRY_TOO_LARGE',
  create: (config) => new ECRClient({ ...config, maxAttempts: MAX_TRIES }),
}

const CODES = {
  config: 'CONFIG_INVALID',
  refused: 'REGISTRY_UNAUTHORIZED',
  throttled: 'REGISTRY_THROTTLED',
  unavailable: 'REGISTRY_UNREACHABLE',
} as const

/**
 * The credentials for ECR, good for twelve hours. Needs `ecr:GetAuthorizationToken`, or for ECR
 * Public `ecr-public:GetAuthorizationToken` and `sts:GetServiceBearerToken`. Throws one of `CODES`,
 * `REGISTRY_TOO_LARGE` or `DEADLINE_EXCEEDED`.
 */
export async function getAmazonCredentials(
  api: EcrApi,
  platform: AwsPlatform,
  signal: AbortSignal,
): Promise<ExpiringCredential> {
  const isPublic = api.service === 'ecr-public'
  const getToken = isPublic ? (await import('./amazon-public.ts')).getPublicToken : getPrivateToken
  const what = `${isPublic ? 'ECR Public' : 'ECR'} GetAuthorizationToken in ${api.region}`
  const name = { what, code: CODES.unavailable }
  const token = await withTimeout(signal, REGISTRY_CALL_TIMEOUT_MS, name, (attempt) =>
    getToken(api, platform, attempt).catch((cause: unknown) => {
      const { kind, reason } = describeAwsError(cause)
      const isTooLarge = cause instanceof AdmissionError && cause.code === ECR.tooLarge
      const code = isTooLarge ? cause.code : CODES[kind]
      throw new AdmissionError(code, `${what}: ${reason}`, { cause })
    }),
  )
  const [, username, password] = /^([^:]+):(.+)$/s.exec(decode(token?.authorizationToken)) ?? []
  const expiresAt = token?.expiresAt
  if (username === undefined || password === undefined || !(expiresAt instanceof Date)) {
    throw new AdmissionError('REGISTRY_UNREACHABLE', `${what}: the response has no credentials`)
  }
  return { credential: { kind: 'basic', username, password }, expiresAt: expiresAt.getTime() }
}

async function getPrivateToken(
  api: EcrApi,
  platform: AwsPlatform,
  abortSignal: AbortSignal,
): Promise<EcrToken | undefined> {
  const client = getAwsClient(platform, ECR, api)
  await loadCredentials(client)
  const response = await client.send(new GetAuthorizationTokenCommand({}), { abortSignal })
  return response.authorizationData?.[0]
}

function decode(token: unknown): string {
  const bytes = typeof token === 'string' ? fromBase64(token) : undefined
  try {
    return bytes === undefined ? '' : fromUtf8(bytes)
  } catch {
    // The decoder's own message could quote the token.
    return ''
  }
}
