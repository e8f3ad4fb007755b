import { KIB, MIB } from './units.ts'

/** All files of one scan, bytes. They are held as text, and V8's longest string has 512 MiB. */
export const MAX_SCAN_BYTES = 400 * MIB

/** A manifest or blob that a scan remembers, bytes: enough for a signature, not for an SBOM. */
export const MAX_REMEMBERED_BYTES = 16 * KIB

/** One policy library, unpacked, bytes: fifty policies take a fifth of a MiB. */
export const MAX_LIBRARY_BYTES = 16 * MIB

/** Items shown in a collapsed list. More would push the verdict off the screen. */
export const MAX_FOLDED_ITEMS = 5

/** Scans per run to verify fixes. One is enough unless fixes have to be reverted. */
export const MAX_FIX_SCANS = 64
