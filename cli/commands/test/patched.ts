import path from 'node:path'
import type { ExpectedResult, TestDocument } from '#cli/common/test-file.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { getName, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '#shared/json.ts'
import { appendRest } from '#shared/listing.ts'
import { findChanges } from '#shared/tools/apiserver/changes.ts'
import { isSecretPath } from '#shared/tools/apiserver/display/mask.ts'
import { truncate } from '#shared/truncate.ts'
import { HIDDEN } from '#shared/url-credentials.ts'
import { readObjects } from './inputs.ts'

/** Differences in one message, and characters of one value: enough to see what went wrong. */
const MAX_DIFFERENCES = 5
const MAX_VALUE_CHARS = 200

/** What the resources of an expected result have to become. */
export interface PatchedFile {
  file: string
  objects: readonly JsonObject[]
}

export async function readPatched(
  { patchedResources, patchedResource }: ExpectedResult,
  test: TestDocument,
  warn: (note: string) => void,
): Promise<PatchedFile | undefined> {
  const name = patchedResources || patchedResource
  if (!name) return undefined
  const file = resolveFrom(path.dirname(test.file), name)
  return { file, objects: await readObjects(file, warn) }
}

export function findExpected({ objects }: PatchedFile, actual: JsonObject): JsonObject | undefined {
  const identify = (each: JsonObject) =>
    [
      each.apiVersion,
      each.kind,
      getNamespace(each),
      getName(each) || stringAt(each, 'metadata', 'generateName'),
    ].join(' ')
  return objects.find((each) => identify(each) === identify(actual))
}

/** Undefined if Kyverno's CLI takes the two objects as equal. */
export function describeDifferences(expected: JsonObject, actual: JsonObject): string | undefined {
  const changes = findChanges(normalize(expected), normalize(actual))
  const show = (value: JsonValue | undefined) =>
    value === undefined ? 'absent' : truncate(stringifyJson(value), MAX_VALUE_CHARS)
  const shown = changes
    .slice(0, MAX_DIFFERENCES)
    .map(({ path: field, before, after }) =>
      actual.kind === 'Secret' && isSecretPath(field)
        ? `${field} differs ${HIDDEN}`
        : `${field} is ${show(after)}, expected ${show(before)}`,
    )
  return appendRest(shown, changes.length).join('; ') || undefined
}

function getNamespace(object: JsonObject): string {
  return stringAt(object, 'metadata', 'namespace') || 'default'
}

/** Kyverno's CLI overlooks the labels that Kyverno itself writes. */
function normalize(object: JsonObject): JsonValue | undefined {
  const own = Object.entries(objectAt(object, 'metadata', 'labels')).filter(
    ([key]) => !key.startsWith('generate.kyverno.io/'),
  )
  const labels = { 'app.kubernetes.io/managed-by': 'kyverno', ...Object.fromEntries(own) }
  return withoutEmpty(withMetadata(object, { namespace: getNamespace(object), labels }))
}

function withoutEmpty(value: JsonValue): JsonValue | undefined {
  if (Array.isArray(value)) {
    const items = value.map(withoutEmpty).filter((each) => each !== undefined)
    return items.length > 0 ? items : undefined
  }
  if (!isJsonObject(value)) return value ?? undefined
  const entries = Object.entries(value)
    .map(([key, each]) => [key, withoutEmpty(each)])
    .filter(([, each]) => each !== undefined)
  return entries.length > 0 ? Object.fromEntries(entries) : undefined
}
