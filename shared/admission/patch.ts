import { toBase64, utf8 } from '../bytes.ts'
import { AdmissionError, unreachable } from '../errors.ts'
import {
  copyJson,
  getOwn,
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  setOwn,
  stringifyJson,
} from '../json.ts'
import { MAX_PATCH_COPY_BYTES } from '../limits/review.ts'
import { arrayIndex, Draft, insertAt, missing, patchInvalid, removeAt, valueAt } from './pointer.ts'
import type { JsonPatchOperation } from './types.ts'

/** The base64 of a JSON patch, as `response.patch` carries it. */
export function encodePatch(patch: readonly JsonPatchOperation[]): string {
  return toBase64(utf8(stringifyJson([...patch])))
}

/** `maxCopyBytes` bounds what all copy operations together may add. */
export interface PatchOptions {
  maxCopyBytes?: number
}

/**
 * The document with the operations applied in order; the input is not modified and shares what did
 * not change. Throws `PATCH_INVALID`, with the API server's message, at the first operation that
 * does not apply.
 *
 * It follows the API server's library even where that differs from RFC 6902: negative array indices
 * count from the end, `replace` of a missing key sets it, `copy` of a missing key copies null, and
 * `test` of a missing key equals null.
 */
export function applyPatch(
  document: JsonObject,
  patch: readonly JsonObject[],
  options: PatchOptions = {},
): JsonObject {
  const budget: CopyBudget = { limit: options.maxCopyBytes ?? MAX_PATCH_COPY_BYTES, used: 0 }
  const draft = new Draft(document)
  for (const operation of patch) applyOperation(draft, operation, budget)
  if (Array.isArray(draft.root))
    throw new PatchFailure('not-an-object', 'the patched document is not an object')
  return draft.root
}

/** `PATCH_INVALID` for the two failures that a mutating policy treats unlike the others. */
export class PatchFailure extends AdmissionError {
  readonly kind: 'test-failed' | 'not-an-object'

  constructor(kind: PatchFailure['kind'], message: string) {
    super('PATCH_INVALID', message)
    this.kind = kind
  }
}

interface CopyBudget {
  limit: number
  used: number
}

function applyOperation(draft: Draft, written: JsonObject, budget: CopyBudget): void {
  const operation = checked(written)
  switch (operation.op) {
    case 'add':
      add(draft, operation.path, copyJson(operation.value))
      break
    case 'remove':
      remove(draft, operation.path)
      break
    case 'replace':
      replace(draft, operation.path, copyJson(operation.value))
      break
    case 'test':
      test(draft, operation.path, operation.value)
      break
    case 'move':
      move(draft, operation.from, operation.path)
      break
    case 'copy':
      copy(draft, operation.from, operation.path, budget)
      break
    default:
      unreachable(operation)
  }
}

/** Checks the types of an operation. A missing `value` is null, as in the API server. */
function checked(written: { [key: string]: JsonValue }): JsonPatchOperation {
  const op = getOwn(written, 'op')
  const path = getOwn(written, 'path')
  const from = getOwn(written, 'from')
  const kind = typeof op === 'string' ? op : 'unknown'
  switch (kind) {
    case 'add':
    case 'replace':
    case 'test':
      if (typeof path !== 'string') throw missing(`${kind} operation failed to decode path`)
      return { op: kind, path, value: getOwn(written, 'value') ?? null }
    case 'remove':
      if (typeof path !== 'string') throw missing(`${kind} operation failed to decode path`)
      return { op: kind, path }
    case 'move':
    case 'copy':
      if (typeof from !== 'string') throw missing(`${kind} operation failed to decode from`)
      if (typeof path !== 'string') throw missing(`${kind} operation failed to decode path`)
      return { op: kind, from, path }
    default:
      throw patchInvalid(`Unexpected kind: ${kind}`)
  }
}

function add(draft: Draft, path: string, value: JsonValue): void {
  const target = draft.locate(path)
  if (target === undefined) {
    throw missing(`add operation does not apply: doc is missing path: "${path}"`)
  }
  insertAt(target, value, `error in add for path: '${path}'`)
}

function remove(draft: Draft, path: string): void {
  const target = draft.locate(path)
  if (target === undefined) {
    throw missing(`remove operation does not apply: doc is missing path: "${path}"`)
  }
  removeAt(target, `error in remove for path: '${path}'`)
}

function replace(draft: Draft, path: string, value: JsonValue): void {
  if (path === '') {
    if (!Array.isArray(value) && !isJsonObject(value)) {
      throw patchInvalid('replace operation value must be object or array')
    }
    draft.root = value
    return
  }
  const target = draft.locate(path)
  if (target === undefined) {
    throw missing(`replace operation does not apply: doc is missing path: ${path}`)
  }
  const { parent, key } = target
  if (!Array.isArray(parent)) {
    setOwn(parent, key, value)
    return
  }
  const index = arrayIndex(key, parent.length)
  if (typeof index !== 'number') {
    throw missing(`replace operation does not apply: doc is missing key: ${path}`)
  }
  parent[index] = value
}

function test(draft: Draft, path: string, expected: JsonValue): void {
  const target = path === '' ? undefined : draft.locate(path)
  if (path !== '' && target === undefined) {
    throw missing(`test operation does not apply: is missing path: ${path}`)
  }
  const found =
    target === undefined ? draft.root : valueAt(target, `error in test for path: '${path}'`)
  if (!isJsonEqual(found ?? null, expected))
    throw new PatchFailure('test-failed', `testing value ${path} failed: test failed`)
}

function move(draft: Draft, from: string, path: string): void {
  const source = draft.locate(from)
  if (source === undefined) {
    throw missing(`move operation does not apply: doc is missing from path: ${from}`)
  }
  const doing = `error in move for path: '${source.key}'`
  const value = valueAt(source, doing) ?? null
  removeAt(source, doing)
  const target = draft.locate(path)
  if (target === undefined) {
    throw missing(`move operation does not apply: doc is missing destination path: ${path}`)
  }
  insertAt(target, value, `error in move for path: '${path}'`)
}

function copy(draft: Draft, from: string, path: string, budget: CopyBudget): void {
  const source = draft.locate(from)
  if (source === undefined) {
    throw missing(`copy operation does not apply: doc is missing from path: ${from}`)
  }
  const value = valueAt(source, `error in copy for from: '${from}'`) ?? null
  const target = draft.locate(path)
  if (target === undefined) {
    throw missing(`copy operation does not apply: doc is missing destination path: ${path}`)
  }
  budget.used += value === null ? 0 : utf8(stringifyJson(value)).length
  if (budget.used > budget.limit) {
    throw patchInvalid(
      `Unable to complete the copy, the accumulated size increase of copy is ${budget.used}, exceeding the limit ${budget.limit}`,
    )
  }
  insertAt(target, copyJson(value), 'error while adding value during copy')
}
