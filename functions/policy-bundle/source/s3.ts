import { GetObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { type AwsService, getAwsClient, getRegion } from '#functions/adapters/aws/client.ts'
import { describeAwsError, getStatus, loadCredentials } from '#functions/adapters/aws/errors.ts'
import type { BundleSource } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { unavailable } from '../errors.ts'
import type { FetchContext, Fetched } from './response.ts'
import { sanitizeEtag, unexpectedStatus } from './response.ts'

const S3: AwsService<S3Client> = {
  id: 'S3',
  maxResponseBytes: MAX_POLICY_BUNDLE_BYTES,
  tooLarge: 'POLICY_BUNDLE_REFUSED',
  streams: true,
  create: (config, { endpoint }) =>
    new S3Client({
      ...config,
      // The next refresh is the second try.
      maxAttempts: 1,
      // Other stores seldom have a host name for each bucket.
      forcePathStyle: endpoint !== undefined,
      // A policy bundle is signed, which proves more than a checksum.
      responseChecksumValidation: 'WHEN_REQUIRED',
      // With the setting above alone, the SDK sends an upload's checksum, which some stores refuse.
      requestChecksumCalculation: 'WHEN_REQUIRED',
    }),
}

/** Reads a policy bundle from S3 unless it still has this ETag. Needs `s3:GetObject`. */
export async function readS3(
  { bucket, key, endpoint, region: named }: Extract<BundleSource, { kind: 's3' }>,
  etag: string | undefined,
  { config, platform, signal }: FetchContext,
): Promise<Fetched> {
  const region = named ?? config.kms.region ?? getRegion(platform.env)
  if (region === undefined) throw unavailable('no region: set policyBundle.region')
  const client = getAwsClient(platform, S3, { region, endpoint })
  await loadCredentials(client)
  try {
    const command = new GetObjectCommand({ Bucket: bucket, Key: key, IfNoneMatch: etag })
    const { Body, ETag, $metadata } = await client.send(command, { abortSignal: signal })
    const status = $metadata.httpStatusCode ?? 0
    if (status !== 200 || Body === undefined) throw unexpectedStatus(status)
    const file = new Uint8Array(await Body.transformToByteArray())
    return { status: 'found', file, etag: sanitizeEtag(ETag ?? null) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    const status = getStatus(thrown) ?? 0
    if (status === 304 && etag !== undefined) return { status: 'unchanged' }
    if (status >= 300) throw unexpectedStatus(status)
    throw unavailable(describeAwsError(thrown).reason, thrown)
  }
}
