import { getFetch } from '#functions/adapters/ports.ts'
import type { BundleSource, PolicyBundleConfig } from '#shared/deployment/config.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { asBundleError, refused, unavailable } from '../errors.ts'
import type { FetchContext, Fetched } from './response.ts'
import { sanitizeEtag, unexpectedStatus } from './response.ts'

/**
 * Fetches the policy bundle unless it still has this ETag. Throws `POLICY_BUNDLE_UNAVAILABLE`
 * without a usable response, including on redirects, and `POLICY_BUNDLE_REFUSED` if it is too
 * large.
 */
export async function fetchBundle(
  { source }: Pick<PolicyBundleConfig, 'source'>,
  etag: string | undefined,
  context: FetchContext,
): Promise<Fetched> {
  try {
    switch (source.kind) {
      case 'url':
        return await readUrl(source.url, etag, context)
      case 's3':
        return await (await import('./s3.ts')).readS3(source, etag, context)
      case 'r2':
        return await readR2(source, etag, context)
    }
  } catch (thrown) {
    throw asBundleError(thrown, describeSource(source))
  }
}

async function readUrl(
  url: string,
  etag: string | undefined,
  { platform, signal }: FetchContext,
): Promise<Fetched> {
  const response = await getFetch(platform)(url, {
    headers: {
      'user-agent': 'countersign',
      ...(etag !== undefined && { 'if-none-match': etag }),
    },
    redirect: 'manual',
    signal,
  })
  if (response.status === 304 && etag !== undefined) {
    discard(response)
    return { status: 'unchanged' }
  }
  if (response.status !== 200) {
    discard(response)
    throw unexpectedStatus(response.status)
  }
  const reader = { signal, onBytes() {} }
  const file = await readResponseBody(response, MAX_POLICY_BUNDLE_BYTES, reader, {
    what: 'policy bundle',
    code: 'POLICY_BUNDLE_REFUSED',
  })
  return { status: 'found', file, etag: sanitizeEtag(response.headers.get('etag')) }
}

/** Names a source for messages, without query or credentials. */
export function describeSource(source: BundleSource): string {
  switch (source.kind) {
    case 'url': {
      const { host, pathname } = new URL(source.url)
      return `${host}${pathname}`
    }
    case 's3':
      return `s3://${source.bucket}/${source.key}`
    case 'r2':
      return `${source.key} of R2 binding ${source.binding}`
  }
}

/** The fields we use of an R2 binding. The object has no body if the precondition failed. */
interface Bucket {
  get(
    key: string,
    options?: { onlyIf: { etagDoesNotMatch: string } },
  ): Promise<{ etag: string; size: number; arrayBuffer?: () => Promise<ArrayBuffer> } | null>
}

/** `fetchBundle` for an R2 bucket bound to the Worker. */
async function readR2(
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
