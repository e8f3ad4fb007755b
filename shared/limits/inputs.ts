import { MIB } from './units.ts'

/** One file of Kubernetes objects, bytes: a dump of all CRDs of a large cluster has about 20 MiB. */
export const MAX_INPUT_BYTES = 32 * MIB

/** YAML tokens in one such file, about 250,000 lines of a dump. The parser needs 300 bytes for each. */
export const MAX_INPUT_TOKENS = 2_000_000

/** What a comma or bracket counts for, tokens: each can cost the parser an error or a collection. */
export const PUNCTUATION_TOKENS = 4
