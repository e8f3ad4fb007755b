import { MIB } from './units.ts'

/** One policy library, unpacked, bytes: fifty policies take a fifth of a MiB. */
export const MAX_LIBRARY_BYTES = 16 * MIB

/** Layers of one library: `kyverno oci push` makes one for each policy, and each takes a request. */
export const MAX_LIBRARY_LAYERS = 1000

/** One request for a part of a library, milliseconds: enough for the largest on a slow line. */
export const LIBRARY_CALL_TIMEOUT_MS = 30_000
