import { SignatureV4 } from '@smithy/signature-v4'
import type { EksCluster } from '#functions/deployment/config.ts'
import { KMS } from '../kms/aws.ts'
import { type AwsPlatform, getAwsClient } from './client.ts'
import { loadCredentials } from './errors.ts'

/** What `aws eks get-token` asks for. EKS ignores it, and accepts a token for 15 minutes. */
const EXPIRES_SECONDS = 60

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
  await loadCredentials(client)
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
  const base64 = btoa(`https://${hostname}/?${search.join('&')}`)
  return `k8s-aws-v1.${base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`
}

function getDomain(region: string): string {
  if (region.startsWith('cn-')) return 'amazonaws.com.cn'
  return region.startsWith('eusc-') ? 'amazonaws.eu' : 'amazonaws.com'
}
