import { MIB } from './units.ts'

/** A file whose objects are all kept, bytes. A large cluster's CRDs take about 20 MiB. */
export const MAX_INPUT_BYTES = 32 * MIB

/**
 * One file that `migrate` reads, bytes. Kyverno's own CRDs take 9 MB in an export, and a thousand
 * of Crossplane's take some hundred. The file is held as text, and V8's longest string has 512 MiB.
 */
export const MAX_EXPORT_BYTES = 500 * MIB

/** One document or List item, characters. The API server accepts 3 MiB without indentation. */
export const MAX_DOCUMENT_CHARS = 8 * MIB

/** Values in one document, aliases expanded: 3 MiB of JSON at 10 bytes a value. */
export const MAX_DOCUMENT_VALUES = 300_000

/** Nesting of a JSON body, levels. Go allows 10,000; no Kubernetes object comes near 500. */
export const MAX_JSON_DEPTH = 500

/** A policy document, bytes. */
export const MAX_POLICY_BYTES = MIB

/** YAML aliases expanded in one document: stops the "billion laughs". */
export const MAX_YAML_ALIASES = 100
