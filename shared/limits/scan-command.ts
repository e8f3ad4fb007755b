import { MIB } from './units.ts'

/** All files of one scan, bytes. They are held as text, and V8's longest string has 512 MiB. */
export const MAX_SCAN_BYTES = 400 * MIB

/** A scan without a path waits this long for a pipe to start, milliseconds. Most charts take less. */
export const STDIN_WAIT_MS = 3000

/** Paths that a notice names for each reason to pass one over. `--verbose` names all. */
export const MAX_NAMED_PATHS = 3
