import type { Io } from '#cli/common/io.ts'
import { configIn } from '#cli/config/default-path.ts'
import type { OpenedImages, ScanImageOptions } from './types.ts'

/** Finds the project, if any. Throws `CONFIG_INVALID`, and `POLICY_INVALID` for an unreadable folder. */
export async function openImages(io: Io, options: ScanImageOptions): Promise<OpenedImages> {
  // Under --watch, a config can be made after the start.
  const config = options.config ?? (options.project ? configIn('.')?.file : undefined)
  if (config === undefined && !options.images && options.registry === undefined) {
    return { images: undefined, policies: [], paths: [], notices: [], close: () => undefined }
  }
  const { loadConfiguredImages } = await import('./configured.ts')
  return loadConfiguredImages(io, { ...options, config })
}
