import { toHex, utf8 } from '../../bytes.ts'
import type { HashPort } from '../../ports.ts'
import type { AdmissionRequest } from '../types.ts'

/**
 * The name of the Pod with which `countersign sync` and `status` test webhooks. A dry run of it is evaluated like
 * any other, and gets two more warnings: without them, an admission by the functions looks the same
 * as a webhook that failed open.
 */
export const DRY_RUN_POD = 'countersign-sync-probe'

/** This annotation on the dry-run Pod requests a check, which the functions run without caches. */
export const CHECK_ANNOTATION = 'countersign.dev/check'

export function isDryRunPod({ name, dryRun }: Pick<AdmissionRequest, 'name' | 'dryRun'>): boolean {
  return name === DRY_RUN_POD && dryRun === true
}

/** The start of the first of those warnings. */
export function formatDryRunAnswer(path: string, hash: HashPort): string {
  return `countersign answered ${hashPath(path, hash)}`
}

/** The hash tells the new webhooks from the old, and hides the token. */
export function hashPath(path: string, hash: HashPort): string {
  return toHex(hash.sha256(utf8(path))).slice(0, 12)
}
