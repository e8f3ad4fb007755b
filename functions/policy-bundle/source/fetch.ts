import { fetchFrom } from '#functions/adapters/ports.ts'
import type { BundleSource, PolicyBundleConfig } from '#functions/deployment/config.ts'
import { MAX_ETAG_CHARS, MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { discard, readResponseBody } from '#shared/registry/body.ts'
import { asBundleFault, unavailable } from '../faults.ts'
import { readR2 } from './r2.ts'
import { s3Request } from './s3.ts'
import type { FetchContext, Fetched, StoreRequest } from './types.ts'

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
    return source.kind === 'r2'
      ? await readR2(source, etag, context)
      : await get(await requestFor(source, context), etag, context)
  } catch (thrown) {
    throw asBundleFault(thrown, nameOf(source))
  }
}

async function requestFor(
  source: Exclude<BundleSource, { kind: 'r2' }>,
  context: FetchContext,
): Promise<StoreRequest> {
  return source.kind === 's3' ? s3Request(source, context) : { url: source.url, headers: {} }
}

async function get(
  { url, headers }: StoreRequest,
  etag: string | undefined,
  { platform, signal }: FetchContext,
): Promise<Fetched> {
  const response = await fetchFrom(platform)(url, {
    headers: {
      ...headers,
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
    throw unavailable(`answered ${response.status}${HINTS[response.status] ?? ''}`)
  }
  const reader = { signal, onBytes() {} }
  const file = await readResponseBody(response, MAX_POLICY_BUNDLE_BYTES, reader, 'policy bundle')
  return { status: 'found', file, etag: usableEtag(response.headers.get('etag')) }
}

const REDIRECTS = '; redirects are not followed'
const HINTS: Readonly<Record<number, string>> = {
  301: `${REDIRECTS} (S3 answers so when the bucket is in another region)`,
  302: REDIRECTS,
  303: REDIRECTS,
  307: REDIRECTS,
  308: REDIRECTS,
  403: ' (S3 answers so for what is not there, too, unless the bucket may be listed)',
}

/** Accepts only a well-formed ETag, because it is sent back in `If-None-Match`. */
export function usableEtag(text: string | null): string | undefined {
  const isEtag =
    text !== null && text.length <= MAX_ETAG_CHARS && /^(W\/)?"[\x21\x23-\x7e]*"$/.test(text)
  return isEtag ? text : undefined
}

/** Names a source for messages, without query or credentials. */
export function nameOf(source: BundleSource): string {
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
