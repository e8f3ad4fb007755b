import type { BundleSource, PolicyBundleConfig } from '#functions/deployment/config.ts'
import type { ConfigDocument } from './schema/root.ts'

type Document = NonNullable<ConfigDocument['policyBundle']>

export function toPolicyBundle(document: Document): PolicyBundleConfig {
  const { url, s3, region, endpoint, r2, key, ...rest } = document
  const { kms, file = '' } = key
  return {
    source: sourceOf({ url, s3, region, endpoint, r2 }),
    key: kms === undefined ? { file } : { kms },
    ...rest,
  }
}

function sourceOf({
  url = '',
  s3,
  region,
  endpoint,
  r2,
}: { [K in 'url' | 's3' | 'region' | 'endpoint' | 'r2']: Document[K] }): BundleSource {
  if (r2 !== undefined) return { kind: 'r2', ...r2 }
  const [, bucket, key] = /^s3:\/\/([^/]+)\/(.+)$/.exec(s3 ?? '') ?? []
  if (bucket === undefined || key === undefined) return { kind: 'url', url }
  return {
    kind: 's3',
    bucket,
    key,
    ...(region !== undefined && { region }),
    ...(endpoint !== undefined && { endpoint }),
  }
}
