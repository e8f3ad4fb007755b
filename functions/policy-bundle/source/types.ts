import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#functions/deployment/config.ts'
import type { Bytes } from '#shared/bytes.ts'

/** The result of a conditional fetch. */
export type Fetched =
  | { status: 'unchanged' }
  | { status: 'found'; file: Bytes; etag: string | undefined }

export interface FetchContext {
  config: Config
  platform: Platform
  signal: AbortSignal
}

/** The URL and headers, possibly signed, of one request for the policy bundle. */
export interface StoreRequest {
  url: string
  headers: Readonly<Record<string, string>>
}
