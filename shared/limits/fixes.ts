/** Scans that one run may spend on proving fixes. One is enough unless fixes have to be taken back. */
export const MAX_FIX_SCANS = 64

/** A document that is edited, characters: its syntax tree takes about a hundred times as much memory. */
export const MAX_EDITED_CHARS = 2_000_000

/** Added and removed lines in the diff of one file. The work is quadratic in them, so past that the diff replaces the whole file. */
export const MAX_DIFF_EDITS = 4000
