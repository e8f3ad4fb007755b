import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#functions/deployment/config.ts'
import type { Bytes } from '#shared/bytes.ts'

export type Fetched =
  | { status: 'unchanged' }
  | { status: 'found'; file: Bytes; etag: string | undefined }

export interface FetchContext {
  config: Config
  platform: Platform
  signal: AbortSignal
}
