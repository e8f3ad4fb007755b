import { SignatureV4 } from '@smithy/signature-v4'
import { toBase64Url, utf8 } from '#shared/bytes.ts'
import type { EksCluster, EksLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { sameCode } from '#shared/http/errors.ts'
import { withTimeout } from '#shared/timeout.ts'
import { KMS } from '../kms/aws.ts'
import type { LoginCodes } from '../login/codes.ts'
import type { AwsCredentials } from './chain.ts'
import { type AwsPlatform, getAwsClient, getRegion } from './client.ts'
import { loadCredentials } from './errors.ts'
import { callSts } from './sts.ts'

/** What `aws eks get-token` asks for. EKS ignores it, and accepts a token for 15 minutes. */
const EXPIRES_SECONDS = 60

/**
 * The age at which a token is replaced, milliseconds. It ends with the credentials that signed it,
 * and the SDK hands out none with less than five minutes left.
 */
const RENEW_AFTER_MS = 4 * 60_000

/** How long a token serves while no new one can be made, milliseconds: a minute below its life. */
const MAX_AGE_MS = 14 * 60_000

/** Timeout of a renewal if the last token can serve, milliseconds. The review has its work to do. */
const RENEW_TIMEOUT_MS = 1000

/** The least time between two tries, milliseconds, so that refusals do not each cause a call to STS. */
const MIN_INTERVAL_MS = 10_000

const CODES: LoginCodes = {
  ...sameCode('CLUSTER_UNAVAILABLE'),
  refused: 'CONFIG_INVALID',
  forbiddenAddress: 'CLUSTER_UNAVAILABLE',
}

const ADVICE: ReadonlyMap<string, string> = new Map([
  ['AccessDenied', "; the trust policy of eks.roleArn must allow the function's role"],
])

/**
 * Returns a function that gives a valid token for one login. It throws `CONFIG_INVALID` if there are
 * no AWS credentials or the role is refused, and `CLUSTER_UNAVAILABLE` if STS is down.
 */
export function createEksTokens(login: EksLogin, platform: AwsPlatform & { now?: () => number }) {
  const { now = Date.now } = platform
  let last: { token: string; madeAt: number } | undefined
  let failed: { error: unknown; at: number } | undefined
  return async (signal: AbortSignal, wasRefused: boolean): Promise<string> => {
    const at = now()
    const isYounger = (ms: number) => last !== undefined && at - last.madeAt < ms
    if (last && isYounger(wasRefused ? MIN_INTERVAL_MS : RENEW_AFTER_MS)) return last.token
    let error = failed && at - failed.at < MIN_INTERVAL_MS ? failed.error : undefined
    if (error === undefined) {
      try {
        const make = async (within: AbortSignal) =>
          createEksToken(login, await getSigner(login, platform, within), at)
        const token = await (isYounger(MAX_AGE_MS)
          ? withTimeout(signal, RENEW_TIMEOUT_MS, 'renewing the token for EKS', make)
          : make(signal))
        last = { token, madeAt: at }
        return token
      } catch (thrown) {
        error = thrown
        const isRefusal = thrown instanceof AdmissionError && thrown.code === CODES.refused
        // Without a token to fall back on, an outage is tried again at once.
        if (isRefusal || isYounger(MAX_AGE_MS)) failed = { error, at }
      }
    }
    if (last && isYounger(MAX_AGE_MS)) return last.token
    throw error
  }
}

/** The platform whose credentials sign the token: those of the assumed role, or the function's own. */
async function getSigner(
  { roleArn, region }: EksLogin,
  platform: AwsPlatform,
  signal: AbortSignal,
): Promise<AwsPlatform> {
  if (roleArn === undefined) return platform
  const call = {
    action: 'AssumeRole',
    // The shortest session that STS gives is as long as a token lasts.
    form: { RoleArn: roleArn, RoleSessionName: 'countersign', DurationSeconds: '900' },
    // A private network may reach only the STS of its own region.
    region: getRegion(platform.env ?? {}) ?? region,
    advice: ADVICE,
    read: readCredentials,
  }
  return { credentials: await callSts(call, platform, signal, CODES) }
}

function readCredentials(xml: string): AwsCredentials | undefined {
  const find = (pattern: RegExp) => pattern.exec(xml)?.[1]
  const accessKeyId = find(/<AccessKeyId>(\w+)</)
  const secretAccessKey = find(/<SecretAccessKey>([\w+/=-]+)</)
  const sessionToken = find(/<SessionToken>([\w+/=.-]+)</)
  if (!accessKeyId || !secretAccessKey || !sessionToken) return undefined
  return { accessKeyId, secretAccessKey, sessionToken }
}

/**
 * The bearer token of the IAM role for an EKS cluster: a presigned STS GetCallerIdentity request,
 * which EKS sends. Throws `CONFIG_INVALID` without AWS credentials.
 *
 * @param now epoch milliseconds
 */
export async function createEksToken(
  { cluster, region }: EksCluster,
  platform: AwsPlatform,
  now: number,
): Promise<string> {
  // This client only lends its credentials and its SHA-256, which differ by runtime.
  const client = getAwsClient(platform, KMS, { region })
  await loadCredentials(client, CODES.unreachable)
  const { credentials, sha256 } = client.config
  const hostname = `sts.${region}.${getDomain(region)}`
  const { query = {} } = await new SignatureV4({
    service: 'sts',
    region,
    credentials,
    sha256,
  }).presign(
    {
      method: 'GET',
      protocol: 'https:',
      hostname,
      path: '/',
      query: { Action: 'GetCallerIdentity', Version: '2011-06-15' },
      // The signed header keeps one cluster from using the token with another.
      headers: { host: hostname, 'x-k8s-aws-id': cluster },
    },
    { expiresIn: EXPIRES_SECONDS, signingDate: new Date(now) },
  )
  const search = Object.entries(query).map(
    ([key, value]) => `${key}=${encodeURIComponent(`${value}`)}`,
  )
  const url = `https://${hostname}/?${search.join('&')}`
  return `k8s-aws-v1.${toBase64Url(utf8(url))}`
}

function getDomain(region: string): string {
  if (region.startsWith('cn-')) return 'amazonaws.com.cn'
  return region.startsWith('eusc-') ? 'amazonaws.eu' : 'amazonaws.com'
}
