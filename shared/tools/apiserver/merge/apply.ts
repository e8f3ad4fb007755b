import { fieldAt, getName, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { mergeMembers } from '../../../schema/merge.ts'
import { schemaMismatch } from '../../../schema/mismatch.ts'
import type { TypeSchema } from '../../../schema/types.ts'
import type { ServedKind } from '../catalog.ts'
import { badRequest, plainError, StatusError } from '../status.ts'
import { hasLastApplied, lastApplied, withLastApplied } from './last-applied.ts'
import { appliedFields, ownedFields, withoutAbandoned } from './ownership.ts'

interface Applier {
  manager: string
  force: boolean
  subresource?: string
}

interface Conflict {
  owner: string
  paths: string[]
}

/**
 * The object after a server-side apply, before decoding. `managedFields` are read but not updated;
 * without them nothing conflicts and nothing is removed. Throws `StatusError`.
 */
export function serverSideApply(
  live: JsonObject | null,
  applied: JsonObject,
  kind: ServedKind,
  applier: Applier,
): JsonObject {
  checkConfiguration(applied, kind)
  if (live === null) return applied
  const { schema } = kind
  const entries = objectsAt(live, 'metadata', 'managedFields')
  const own = entries.find((entry) => isEntryOf(applier, entry))
  const others = entries.filter((entry) => entry !== own)
  const owners = [appliedFields(applied, schema), ...others.map((entry) => entry.fieldsV1)]
  const merged = mergeMembers(live, applied, schema)
  const next = objectAt(withoutAbandoned(merged, schema, own?.fieldsV1, owners))
  const isKubectl = applier.manager === 'kubectl' && hasLastApplied(live)
  if (!applier.force) {
    const inherited = new Set(isKubectl ? clientSidePaths(live, schema) : [])
    const conflicts = others.map((entry) => ({
      owner: ownerText(entry),
      paths: ownedFields(live, next, schema, entry.fieldsV1)
        .filter(
          ({ path, isChanged }) =>
            isChanged && !inherited.has(path) && !isReset(path, entry, applier),
        )
        .map(({ path }) => path),
    }))
    refuseConflicts(conflicts.filter(({ paths }) => paths.length > 0))
  }
  if (!isKubectl) return next
  return withLastApplied(
    next,
    hasLastApplied(applied) ? withLastApplied(applied, undefined) : applied,
  )
}

function checkConfiguration(applied: JsonObject, { gvk, schema }: ServedKind): void {
  const apiVersion = stringAt(applied, 'apiVersion')
  const type = `${apiVersion.includes('/') ? '' : '/'}${apiVersion}, Kind=${stringAt(applied, 'kind')}`
  if (type !== `${gvk.group}/${gvk.version}, Kind=${gvk.kind}`)
    throw badRequest(`invalid object type: ${type}`)
  if (Array.isArray(fieldAt(applied, 'metadata', 'managedFields'))) {
    throw badRequest('metadata.managedFields must be nil')
  }
  const mismatch = schemaMismatch(applied, schema)
  const name = `${stringAt(applied, 'metadata', 'namespace')}/${getName(applied)}`
  if (mismatch)
    throw plainError(`failed to create typed patch object (${name}; ${type}): ${mismatch}`)
}

/** Fields written with other verbs, or through another subresource, belong to another manager. */
function isEntryOf({ manager, subresource = '' }: Applier, entry: JsonObject): boolean {
  return (
    entry.manager === manager &&
    entry.operation === 'Apply' &&
    stringAt(entry, 'subresource') === subresource
  )
}

/** A field that this endpoint does not write cannot conflict. */
function isReset(path: string, entry: JsonObject, { subresource }: Applier): boolean {
  if (subresource === 'status') return path.startsWith('.spec.')
  return entry.subresource === 'status' && path.startsWith('.status.')
}

/** kubectl takes over the fields that it applied client-side, unless they have changed since. */
function clientSidePaths(live: JsonObject, schema: TypeSchema): string[] {
  const manifest = lastApplied(live) ?? {}
  const fields = ownedFields(live, manifest, schema, appliedFields(manifest, schema))
  return fields.filter(({ isChanged }) => !isChanged).map(({ path }) => path)
}

function ownerText(entry: JsonObject): string {
  const subresource = stringAt(entry, 'subresource')
  const through = subresource && ` with subresource ${JSON.stringify(subresource)}`
  const using = entry.operation === 'Update' ? ` using ${stringAt(entry, 'apiVersion')}` : ''
  return JSON.stringify(stringAt(entry, 'manager')) + through + using
}

function refuseConflicts(conflicts: Conflict[]): void {
  const sorted = conflicts.toSorted((a, b) => compareTexts(a.owner, b.owner))
  const causes = sorted.flatMap(({ owner, paths }) =>
    paths.map((field) => ({
      reason: 'FieldManagerConflict',
      message: `conflict with ${owner}`,
      field,
    })),
  )
  const [first] = causes
  if (first === undefined) return
  const lists = sorted.map(({ owner, paths }) =>
    [`conflicts with ${owner}:`, ...paths].join('\n- '),
  )
  const message =
    causes.length === 1
      ? `Apply failed with 1 conflict: ${first.message}: ${first.field}`
      : `Apply failed with ${causes.length} conflicts: ${lists.join('\n')}`
  throw new StatusError({ code: 409, reason: 'Conflict', message, details: { causes } })
}
