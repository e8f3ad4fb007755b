import { KIB } from './units.ts'

/** Distinct images of one object that are tried singly to find those at fault: the work is quadratic. */
export const MAX_PROBED_IMAGES = 24

/** All outside calls for one object, milliseconds: two webhooks with the longest timeout. */
export const OBJECT_DEADLINE_MS = 60_000

/** Answers of one kind that a scan remembers: more distinct images than a large cluster runs. */
export const MAX_REMEMBERED_ANSWERS = 5000

/** A manifest or blob that a scan remembers, bytes: enough for a signature, not for an SBOM. */
export const MAX_REMEMBERED_BYTES = 16 * KIB
