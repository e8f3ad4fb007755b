/** Scans that one run may spend on proving fixes. One is enough unless fixes have to be taken back. */
export const MAX_FIX_SCANS = 64

/** A document that is edited, characters: its syntax tree takes about a hundred times as much memory. */
export const MAX_EDITED_CHARS = 2_000_000

/** Added and removed lines that a diff looks ahead. Past that it is still right, but may be longer than needed. */
export const MAX_DIFF_LOOKAHEAD = 256
