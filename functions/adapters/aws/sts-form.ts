import { SignatureV4 } from '@smithy/signature-v4'
import { KMS } from '../kms/aws.ts'
import type { LoginCodes } from '../login/codes.ts'
import { type AwsPlatform, getAwsClient } from './client.ts'
import { loadCredentials } from './errors.ts'

export interface StsForm {
  url: URL
  region: string
  body: string
  /** Further headers to sign. */
  headers?: Record<string, string>
}

/** The headers of a signed POST to STS, without `host`. Throws as `loadCredentials` does. */
export async function signStsForm(
  { url, region, body, headers: more }: StsForm,
  platform: AwsPlatform,
  codes: LoginCodes,
): Promise<Record<string, string>> {
  // This client only lends its credentials and its SHA-256, which differ by runtime.
  const client = getAwsClient(platform, KMS, { region })
  await loadCredentials(client, codes.unreachable)
  const { credentials, sha256 } = client.config
  const { protocol, hostname, host, pathname: path } = url
  const own = { ...more, host, 'content-type': 'application/x-www-form-urlencoded' }
  const signer = new SignatureV4({ service: 'sts', region, credentials, sha256 })
  const signed = await signer.sign({ method: 'POST', protocol, hostname, path, headers: own, body })
  // Whoever sends the request sets the host.
  const { host: _, ...headers } = signed.headers
  return headers
}
