import { escapePointer } from '../admission/pointer.ts'
import type { JsonPatchOperation } from '../admission/types.ts'
import { utf8 } from '../bytes.ts'
import { fieldAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { MAX_ANNOTATIONS_BYTES } from '../limits/seal.ts'

/** The readable record of what the mutate phase found. It decides nothing. */
export const OUTCOMES_ANNOTATION = 'kyverno.io/image-verification-outcomes'
/** The sealed facts of the mutate phase. */
export const SEAL_ANNOTATION = 'countersign.dev/seal'
/** The images to which mutate has added digests that it could not seal, separated by spaces. */
export const UNSEALED_ANNOTATION = 'countersign.dev/unsealed-digests'
/** Which field manager supplied each digest of a workload. */
export const DIGEST_MANAGERS_ANNOTATION = 'countersign.dev/digest-managers'

/** The desired values of mutate's annotations; undefined removes one. */
export interface OutcomeAnnotations {
  outcomes?: string | undefined
  seal?: string | undefined
  unsealed?: string | undefined
}

/** The text of an annotation of an object, or undefined. */
export function getAnnotation(object: JsonObject | null, key: string): string | undefined {
  const value = fieldAt(object, 'metadata', 'annotations', key)
  return typeof value === 'string' ? value : undefined
}

/** True when the object has an annotation at all, of any name. */
export function hasAnnotations(object: JsonObject | null): boolean {
  const annotations = object === null ? undefined : annotationsOf(object)
  return annotations !== undefined && Object.keys(annotations).length > 0
}

/**
 * Patches that leave exactly these values under our keys, overwriting or removing whatever came
 * in. `/metadata/annotations` is created only where it is absent or null. Empty without an object
 * (DELETE) and when nothing would change.
 *
 * A value that would exceed the API server's limit for annotations, and get the object refused, is
 * dropped: the outcomes first, and the seal last.
 */
export function annotationPatch(
  object: JsonObject | null,
  values: OutcomeAnnotations,
): JsonPatchOperation[] {
  if (object === null) return []
  const current = annotationsOf(object) ?? {}
  const expected = fitting(current, values)
  return withAnnotations(object, [
    ...setOrRemove(current, OUTCOMES_ANNOTATION, expected.outcomes),
    ...setOrRemove(current, SEAL_ANNOTATION, expected.seal),
    ...setOrRemove(current, UNSEALED_ANNOTATION, expected.unsealed),
  ])
}

/** Patches that set one annotation, or remove it if the value is undefined or would not fit. */
export function setAnnotation(
  object: JsonObject,
  key: string,
  value: string | undefined,
): JsonPatchOperation[] {
  const current = annotationsOf(object) ?? {}
  const fits = sizeOf(key, value) <= getFreeBytes(current, [key])
  return withAnnotations(object, setOrRemove(current, key, fits ? value : undefined))
}

function withAnnotations(object: JsonObject, operations: JsonPatchOperation[]) {
  if (operations.length === 0 || annotationsOf(object) !== undefined) return operations
  return [...createAnnotations(object), ...operations]
}

function annotationsOf(object: JsonObject): JsonObject | undefined {
  const annotations = fieldAt(object, 'metadata', 'annotations')
  return isJsonObject(annotations) ? annotations : undefined
}

function createAnnotations(object: JsonObject): JsonPatchOperation[] {
  const create: JsonPatchOperation = { op: 'add', path: '/metadata/annotations', value: {} }
  return isJsonObject(getOwn(object, 'metadata'))
    ? [create]
    : [{ op: 'add', path: '/metadata', value: {} }, create]
}

function setOrRemove(
  current: JsonObject,
  key: string,
  expected: string | undefined,
): JsonPatchOperation[] {
  const path = `/metadata/annotations/${escapePointer(key)}`
  const found = getOwn(current, key)
  if (found === expected) return []
  if (expected === undefined) return [{ op: 'remove', path }]
  return [{ op: found === undefined ? 'add' : 'replace', path, value: expected }]
}

function fitting(current: JsonObject, values: OutcomeAnnotations): OutcomeAnnotations {
  let free = getFreeBytes(current, [OUTCOMES_ANNOTATION, SEAL_ANNOTATION, UNSEALED_ANNOTATION])
  const take = (key: string, value: string | undefined) => {
    if (value === undefined || sizeOf(key, value) > free) return undefined
    free -= sizeOf(key, value)
    return value
  }
  return {
    seal: take(SEAL_ANNOTATION, values.seal),
    unsealed: take(UNSEALED_ANNOTATION, values.unsealed),
    outcomes: take(OUTCOMES_ANNOTATION, values.outcomes),
  }
}

/** The room for the annotations with these keys, beside all others. */
function getFreeBytes(current: JsonObject, keys: readonly string[]): number {
  return Object.entries(current)
    .filter(([key]) => !keys.includes(key))
    .reduce((free, [key, value]) => free - sizeOf(key, value), MAX_ANNOTATIONS_BYTES)
}

function sizeOf(key: string, value: JsonValue | undefined): number {
  return byteLength(key) + (typeof value === 'string' ? byteLength(value) : 0)
}

function byteLength(text: string): number {
  return /[\u0080-\uffff]/.test(text) ? utf8(text).length : text.length
}
