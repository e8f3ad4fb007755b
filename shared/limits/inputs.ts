import { MIB } from './units.ts'

/** A file whose objects are all kept, bytes: a dump of all CRDs of a large cluster has about 20 MiB. */
export const MAX_INPUT_BYTES = 32 * MIB

/** Values in one such file. With its place, each takes up to 300 bytes. */
export const MAX_INPUT_VALUES = 1_000_000

/** One document or item of a List, characters: the API server takes 3 MiB, and indentation adds to it. */
export const MAX_DOCUMENT_CHARS = 8 * MIB

/** Lines of one document: the largest CRDs have tens of thousands. */
export const MAX_DOCUMENT_LINES = 500_000

/** Values in one document, aliases expanded: 3 MiB of JSON at 10 bytes a value. */
export const MAX_DOCUMENT_VALUES = 300_000

/** Tokens of a document that needs the YAML library, about 50,000 lines. It takes 400 bytes for each. */
export const MAX_DOCUMENT_TOKENS = 300_000

/** What a comma or bracket counts for, tokens: each can cost the parser an error or a collection. */
export const PUNCTUATION_TOKENS = 4
