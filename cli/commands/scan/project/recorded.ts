import { stat } from 'node:fs/promises'
import { badInput } from '#cli/common/errors.ts'
import { createLayoutFetch } from '#cli/common/local/layouts.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort } from '#shared/ports.ts'

/** Matches the tags that hold signatures. The recording of an unsigned image has none. */
const SIGNATURE_TAG = /\/manifests\/sha256-[^/]+$/

/**
 * Serves requests from the OCI layouts in a folder, and from `network` for other repositories. An
 * image that a layout lacks may still exist, so it is an outage, not a 404. Throws
 * `CONFIG_INVALID`.
 */
export async function createRecordedFetch(folder: string, network?: FetchPort): Promise<FetchPort> {
  const found = await stat(folder).catch(() => undefined)
  if (!found?.isDirectory()) throw badInput(`--registry ${folder}: no such folder`)
  const unrecorded = (url: string) => {
    const { host, pathname } = new URL(url)
    const what = `${host}${pathname.replace(/^\/v2/, '')}`
    return new AdmissionError(
      'REGISTRY_UNREACHABLE',
      `${what} is not recorded in ${folder}: record it, or use --verify-images instead`,
    )
  }
  const noLayout = new Response()
  const layouts = createLayoutFetch(folder, async () => noLayout)
  return async (url, init) => {
    const response = await layouts(url, init)
    if (response === noLayout && network !== undefined) return network(url, init)
    if (response === noLayout || (response.status === 404 && !SIGNATURE_TAG.test(url)))
      throw unrecorded(url)
    return response
  }
}
