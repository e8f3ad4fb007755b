import { fetchFrom } from '#functions/adapters/ports.ts'
import type { BundleSource, PolicyBundleConfig } from '#functions/deployment/config.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { discard, readResponseBody } from '#shared/registry/body.ts'
import { asBundleError } from '../errors.ts'
import { readR2 } from './r2.ts'
import { unexpectedStatus, usableEtag } from './response.ts'
import type { FetchContext, Fetched } from './types.ts'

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
    throw asBundleError(thrown, nameOf(source))
  }
}

async function readUrl(
  url: string,
  etag: string | undefined,
  { platform, signal }: FetchContext,
): Promise<Fetched> {
  const response = await fetchFrom(platform)(url, {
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
  const file = await readResponseBody(response, MAX_POLICY_BUNDLE_BYTES, reader, 'policy bundle')
  return { status: 'found', file, etag: usableEtag(response.headers.get('etag')) }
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
