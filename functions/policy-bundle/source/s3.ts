import { awsPartition } from '#functions/adapters/aws-partition.ts'
import { awsCredentials, type Platform } from '#functions/adapters/ports.ts'
import { signed } from '#functions/adapters/sigv4.ts'
import type { BundleSource } from '#functions/deployment/config.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import { unavailable } from '../faults.ts'
import type { FetchContext, StoreRequest } from './types.ts'

type S3Source = Extract<BundleSource, { kind: 's3' }>

/** A GET of an object, signed with the role of the function (needs `s3:GetObject`). Throws `POLICY_BUNDLE_UNAVAILABLE` without credentials or region. */
export async function s3Request(
  source: S3Source,
  { config, platform }: FetchContext,
): Promise<StoreRequest> {
  const { env, hash, now = Date.now } = platform
  const region = source.region ?? config.kms.region ?? regionOf(platform)
  if (region === undefined) throw unavailable('no region: set policyBundle.region')
  const credentials = awsCredentials(env) ?? (await platform.awsCredentials?.())
  if (credentials === undefined) throw unavailable('no AWS credentials')
  const { origin, path } = addressOf(source, region)
  const request = {
    method: 'GET',
    host: new URL(origin).host,
    path,
    region,
    service: 's3',
    headers: { 'x-amz-content-sha256': toHex(hash.sha256(utf8(''))) },
    body: '',
  } as const
  return { url: `${origin}${path}`, headers: signed(request, credentials, hash, now()) }
}

function regionOf({ env }: Platform): string | undefined {
  return [env.AWS_REGION, env.AWS_DEFAULT_REGION].find(
    (name): name is string => typeof name === 'string' && name !== '',
  )
}

/**
 * Virtual-hosted style, except for custom endpoints and for bucket names with dots, which S3's
 * wildcard certificate does not cover.
 */
function addressOf(
  { bucket, key, endpoint }: S3Source,
  region: string,
): { origin: string; path: string } {
  const object = `/${escaped(key)}`
  const own = `s3.${region}.${awsPartition(region).domain}`
  if (endpoint === undefined && !bucket.includes('.')) {
    return { origin: `https://${bucket}.${own}`, path: object }
  }
  return { origin: endpoint ?? `https://${own}`, path: `/${bucket}${object}` }
}

/** Encodes a key for SigV4, which escapes more than `encodeURIComponent` does. */
function escaped(key: string): string {
  return key
    .split('/')
    .map((segment) =>
      encodeURIComponent(segment).replace(
        /[!'()*]/g,
        (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`,
      ),
    )
    .join('/')
}
