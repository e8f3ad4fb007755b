import { toHex, utf8 } from '../bytes.ts'
import type { HashPort } from '../ports.ts'

/**
 * The name of the Pod with which `countersign sync` tests webhooks. A dry run of it is judged like
 * any other, and gets one more warning: without that, an admission by the functions looks the same
 * as a webhook that failed open.
 */
export const PROBE_POD = 'countersign-sync-probe'

/** The start of that warning. The hash tells the new webhooks from the old, and hides the token. */
export function formatProbeAnswer(path: string, hash: HashPort): string {
  return `countersign answered ${toHex(hash.sha256(utf8(path))).slice(0, 12)}`
}
