import type { KmsKey, KmsPort } from '#shared/ports.ts'
import { type AwsCredentials, createAwsKms, loadSdk } from './aws.ts'
import { createDirectKms, type DirectKmsOptions } from './aws-direct.ts'

/** Variables with which the SDK calls another host, or reaches it in another way, than a fetch. */
const SDK_SETTINGS = [
  'AWS_CONFIG_FILE',
  'AWS_ENDPOINT_URL',
  'AWS_ENDPOINT_URL_KMS',
  'AWS_PROFILE',
  'AWS_USE_DUALSTACK_ENDPOINT',
  'AWS_USE_FIPS_ENDPOINT',
  'HTTPS_PROXY',
  'https_proxy',
]

/** As much of a Platform as the caller has. */
export type KmsPlatform = { env: Readonly<Record<string, unknown>> } & Partial<
  Pick<DirectKmsOptions, 'fetch' | 'hash' | 'now'>
>

/**
 * The client for each key. A Lambda function has its credentials in variables, no AWS config file
 * and the clock of AWS, so it does without the SDK unless a variable or the region asks for more.
 */
export function awsKmsClients(
  { env, fetch, hash, now = Date.now }: KmsPlatform,
  credentials: AwsCredentials | undefined,
): (key: KmsKey) => KmsPort {
  const sdk = createAwsKms(credentials === undefined ? {} : { credentials })
  if (!isPlainLambda(env) || !credentials || !fetch || !hash) return () => sdk
  const direct = createDirectKms({ fetch, hash, now, credentials })
  return ({ region }) => (/^(?!.*fips)[a-z]+(?:-[a-z]+)+-\d+$/.test(region) ? direct : sdk)
}

/** Loads the SDK ahead, if the variables show that it will be used. */
export async function loadSdkAhead({ env }: KmsPlatform): Promise<void> {
  if (!isPlainLambda(env)) await loadSdk()
}

function isPlainLambda(env: KmsPlatform['env']): boolean {
  return env.AWS_LAMBDA_RUNTIME_API !== undefined && SDK_SETTINGS.every((name) => !env[name])
}
