import { SignatureV4 } from '@smithy/signature-v4'
import { type AwsPlatform, getAwsClient, getRegion } from '../aws/client.ts'
import { loadCredentials } from '../aws/errors.ts'
import { KMS } from '../kms/aws.ts'
import type { LoginCodes } from '../login/codes.ts'

/**
 * Proves the AWS role to Google: a signed STS GetCallerIdentity request, which Google sends. Throws
 * as `loadCredentials` does.
 *
 * @param now epoch milliseconds
 */
export async function signAwsIdentity(
  audience: string,
  platform: AwsPlatform,
  now: number,
  codes: LoginCodes,
): Promise<string> {
  // A Worker has no region, and any region's STS knows the caller.
  const region = getRegion(platform.env ?? {}) ?? 'us-east-1'
  // This client only lends its credentials and its SHA-256, which differ by runtime.
  const client = getAwsClient(platform, KMS, { region })
  await loadCredentials(client, codes.unreachable)
  const { credentials, sha256 } = client.config
  const hostname = `sts.${region}.amazonaws.com`
  const query = { Action: 'GetCallerIdentity', Version: '2011-06-15' }
  const options = { service: 'sts', region, credentials, sha256, applyChecksum: false }
  const { headers } = await new SignatureV4(options).sign(
    {
      method: 'POST',
      protocol: 'https:',
      hostname,
      path: '/',
      query,
      // The signed header keeps the request from being used with another provider.
      headers: { host: hostname, 'x-goog-cloud-target-resource': audience },
    },
    { signingDate: new Date(now) },
  )
  return encodeURIComponent(
    JSON.stringify({
      url: `https://${hostname}?${new URLSearchParams(query)}`,
      method: 'POST',
      headers: Object.entries(headers).map(([key, value]) => ({ key, value })),
    }),
  )
}
