import type { Config } from '#functions/deployment/config.ts'
import type { Platform } from '#functions/platform/ports.ts'
import type { Bytes } from '#shared/bytes.ts'

/** What is stored: the same as was known by the ETag, or a file. */
export type Fetched =
  | { status: 'unchanged' }
  | { status: 'found'; file: Bytes; etag: string | undefined }

/** What a fetch needs of its surroundings. */
export interface FetchContext {
  config: Config
  platform: Platform
  signal: AbortSignal
}

/** A request for the file: its address, and headers that are good for this one. */
export interface StoreRequest {
  url: string
  headers: Readonly<Record<string, string>>
}
