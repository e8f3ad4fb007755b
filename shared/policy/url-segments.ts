import { URL_HASH_SUFFIX } from './types.ts'

/** The names in a webhook's URL. */
export interface UrlNames {
  policies: string[]
  /** The signers' policies that count for a default-deny policy that does not deny. */
  signers?: string[] | undefined
}

/** What a webhook's URL has after its phase. */
export interface UrlSegments extends UrlNames {
  /** The segment with the hashes of the policies that the webhook was generated from. */
  hashes: string | undefined
}

/** The signers follow this segment, which no policy can have as its name. */
const SIGNERS = `signers${URL_HASH_SUFFIX}`

export function formatUrlSegments({ policies, signers, hashes }: UrlSegments): string {
  return [...policies, ...(signers ? [SIGNERS, ...signers] : []), ...(hashes ? [hashes] : [])].join(
    '/',
  )
}

export function parseUrlSegments(segments: readonly string[]): UrlSegments {
  const last = segments.at(-1)
  const hashes = last?.endsWith(URL_HASH_SUFFIX) && last !== SIGNERS ? last : undefined
  const names = segments.slice(0, hashes === undefined ? undefined : -1)
  const at = names.indexOf(SIGNERS)
  if (at < 0) return { policies: names, hashes }
  return { policies: names.slice(0, at), signers: names.slice(at + 1), hashes }
}
