import type { BundleSource, PolicyBundleConfig } from '#functions/deployment/config.ts'
import type { Fault } from '#shared/errors.ts'
import type { ConfigDocument } from './schema/root.ts'
import { AWS_REGION } from './schema/values.ts'

type Document = NonNullable<ConfigDocument['policyBundle']>

/** Converts the validated `policyBundle` section. */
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

/** Cross-field checks of the unvalidated `policyBundle` section. */
export function policyBundleFaults(value: unknown): Fault[] {
  const { s3, refreshSeconds, maxAgeSeconds, ...fields }: Record<string, unknown> = {
    ...Object(value),
  }
  const foreign = ['region', 'endpoint'].filter((name) => s3 === undefined && name in fields)
  const { region, endpoint } = fields
  // Without an endpoint the region becomes part of a host name of AWS.
  const isUnknownRegion =
    s3 !== undefined &&
    endpoint === undefined &&
    typeof region === 'string' &&
    !new RegExp(AWS_REGION.pattern).test(region)
  const isShort =
    typeof refreshSeconds === 'number' &&
    typeof maxAgeSeconds === 'number' &&
    maxAgeSeconds < 2 * refreshSeconds
  return [
    ...foreign.map((name) => ({ path: `policyBundle.${name}`, message: 'is for s3 only' })),
    ...(isUnknownRegion
      ? [
          {
            path: 'policyBundle.region',
            message: `${AWS_REGION.patternErrorMessage}, or an endpoint beside it`,
          },
        ]
      : []),
    ...(isShort
      ? [
          {
            path: 'policyBundle.maxAgeSeconds',
            message: `must be twice refreshSeconds at least (${2 * refreshSeconds}): policies are that old before anything is wrong`,
          },
        ]
      : []),
  ]
}
