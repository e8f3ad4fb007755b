import type { BundleSource } from '#functions/deployment/config.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { refused, unavailable } from '../errors.ts'
import type { FetchContext, Fetched } from './types.ts'

/** The fields we use of an R2 binding. The object has no body if the precondition failed. */
interface Bucket {
  get(
    key: string,
    options?: { onlyIf: { etagDoesNotMatch: string } },
  ): Promise<{ etag: string; size: number; arrayBuffer?: () => Promise<ArrayBuffer> } | null>
}

/** `fetchBundle` for an R2 bucket bound to the Worker. */
export async function readR2(
  { binding, key }: Extract<BundleSource, { kind: 'r2' }>,
  etag: string | undefined,
  { platform: { env } }: FetchContext,
): Promise<Fetched> {
  const bucket = Object.hasOwn(env, binding) ? env[binding] : undefined
  if (!isBucket(bucket)) throw unavailable('there is no such binding; only Workers have one')
  const object =
    etag === undefined
      ? await bucket.get(key)
      : await bucket.get(key, { onlyIf: { etagDoesNotMatch: etag } })
  if (object === null) throw unavailable('there is no such object')
  if (object.arrayBuffer === undefined) {
    if (etag !== undefined) return { status: 'unchanged' }
    throw unavailable('there is no body')
  }
  if (object.size > MAX_POLICY_BUNDLE_BYTES) {
    throw refused(`${key} has more than ${MAX_POLICY_BUNDLE_BYTES} bytes`)
  }
  return {
    status: 'found',
    file: new Uint8Array(await object.arrayBuffer()),
    etag: typeof object.etag === 'string' && object.etag !== '' ? object.etag : undefined,
  }
}

function isBucket(value: unknown): value is Bucket {
  return (
    typeof value === 'object' && value !== null && 'get' in value && typeof value.get === 'function'
  )
}
