import { getName, objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../../../../json.ts'
import { findGitOpsTool, type GitOpsTool } from './gitops-tool.ts'
import { readLastApplied } from './last-applied.ts'
import { BINDING, findObject, getKind, MUTATING, POLICY, VALIDATING } from './objects.ts'

// An apply removes only what the same tool has applied, and only if nobody else has set it too. This
// file finds what a GitOps tool therefore leaves in the cluster while it reports success.

/** The lists that an apply merges by the names of their items. It replaces any other list whole. */
const NAMED_LISTS: Readonly<Record<string, string>> = {
  webhooks: 'webhook',
  matchConditions: 'match condition',
  variables: 'variable',
}

/** The members that an apply merges field by field. */
const MERGED = ['spec', 'clientConfig']

/** Validate denies a tag that mutate has not pinned, so what denies is removed first. */
const REMOVAL_ORDER = [BINDING, POLICY, VALIDATING, MUTATING]

/** A field, or the item with this name in the list that the field holds. */
interface Step {
  field: string
  name?: string
}

type Path = readonly Step[]

export interface Stuck {
  object: JsonObject
  /** What stays in the object, in words. It is empty if the whole object stays. */
  entries: string[]
  /** The arguments with which kubectl removes that. */
  removal: string
}

/**
 * Lists what is not wanted and no GitOps tool will remove, in an order in which it can be removed.
 * `stored` has the objects of a cluster whose webhooks a tool applies, with their `managedFields`.
 */
export function listStuck(stored: readonly JsonObject[], wanted: readonly JsonObject[]): Stuck[] {
  const rank = (object: JsonObject) => REMOVAL_ORDER.indexOf(getKind(object))
  return stored
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap((object): Stuck[] => {
      const [tool, same] = [findGitOpsTool(object), findObject(wanted, object)]
      const target = `${getKind(object).toLowerCase()} ${getName(object)}`
      if (same === undefined)
        return tool ? [] : [{ object, entries: [], removal: `delete ${target}` }]
      const { webhooks = [], spec = {} } = object
      const paths = listUnwanted({ webhooks, spec }, same).filter(
        (path) => tool && isStuck(object, path, tool),
      )
      if (paths.length === 0) return []
      const patch = JSON.stringify(toPatch(paths)).replaceAll("'", "'\\''")
      const removal = `patch ${target} --patch '${patch}'`
      return [{ object, entries: paths.map(describePath), removal }]
    })
}

function listUnwanted(stored: JsonObject, wanted: JsonObject): Path[] {
  return Object.entries(stored).flatMap(([field, value]): Path[] => {
    const below = (step: Step, part: JsonObject) =>
      listUnwanted(part, objectAt(follow(wanted, [step]))).map((path) => [step, ...path])
    if (MERGED.includes(field)) return below({ field }, objectAt(value))
    if (!Object.hasOwn(NAMED_LISTS, field))
      return getOwn(wanted, field) === undefined ? [[{ field }]] : []
    return objectsAt(value).flatMap((item) => {
      const step = { field, name: stringAt(item, 'name') }
      return follow(wanted, [step]) === undefined ? [[step]] : below(step, item)
    })
  })
}

function follow(value: JsonValue | undefined, [step, ...rest]: Path): JsonValue | undefined {
  if (step === undefined) return value
  const member = getOwn(objectAt(value), step.field)
  if (step.name === undefined) return follow(member, rest)
  const item = objectsAt(member).find(({ name }) => name === step.name)
  return follow(item, rest)
}

function isStuck(stored: JsonObject, path: Path, tool: GitOpsTool): boolean {
  if (!appliesOnServer(tool)) {
    // Helm compares with its last release, which the object does not show.
    return tool.kind === 'Application' && follow(readLastApplied(stored), path) === undefined
  }
  const owners = objectsAt(stored, 'metadata', 'managedFields').filter((each) => owns(each, path))
  const isRemovable = (entry: JsonObject) => tool.entries.includes(entry) || takesOver(tool, entry)
  return owners.length === 0 || !owners.every(isRemovable)
}

/** Argo CD and Helm can apply in either way, so their last write tells. */
function appliesOnServer({ kind, entries }: GitOpsTool): boolean {
  const times = entries.map((entry) => stringAt(entry, 'time')).sort()
  return (
    kind === 'Kustomization' ||
    entries.some((entry) => entry.operation === 'Apply' && stringAt(entry, 'time') === times.at(-1))
  )
}

/** Before they apply on the server, the tools make some of kubectl's fields their own. */
function takesOver({ kind }: GitOpsTool, entry: JsonObject): boolean {
  const manager = stringAt(entry, 'manager')
  if (kind === 'Application') return manager === 'kubectl-client-side-apply'
  return kind === 'Kustomization' && /^kubectl|^before-first-apply$/.test(manager)
}

/** Whoever owns only some fields of a list's item, as a platform does, does not keep the item. */
function owns({ fieldsV1 }: JsonObject, path: Path): boolean {
  const keys = path.flatMap(({ field, name }) => [
    `f:${field}`,
    ...(name === undefined ? [] : [`k:${JSON.stringify({ name })}`]),
  ])
  const owned = keys.reduce<JsonValue | undefined>((at, key) => getOwn(objectAt(at), key), fieldsV1)
  if (!isJsonObject(owned)) return false
  return path.at(-1)?.name === undefined || '.' in owned || Object.keys(owned).length === 0
}

/** Builds the strategic merge patch that removes these paths. It needs no position and no token. */
function toPatch(paths: readonly Path[]): JsonObject {
  const patchBelow = (field: string, name?: string): JsonObject | undefined => {
    const rests = paths
      .filter(([step]) => step?.field === field && step.name === name)
      .map((path) => path.slice(1))
    return rests.some(({ length }) => length === 0) ? undefined : toPatch(rests)
  }
  const steps = paths.flatMap(([step]) => step ?? [])
  const members = steps.map(({ field }) => {
    const names = new Set(steps.flatMap((step) => (step.field === field ? (step.name ?? []) : [])))
    const items = [...names].map((name) => ({
      name,
      ...(patchBelow(field, name) ?? { $patch: 'delete' }),
    }))
    return [field, names.size > 0 ? items : (patchBelow(field) ?? null)]
  })
  return Object.fromEntries(members)
}

function describePath(path: Path): string {
  return path
    .filter(({ field }) => !MERGED.includes(field))
    .map(({ field, name }) => (name === undefined ? field : `${NAMED_LISTS[field]} ${name}`))
    .reverse()
    .join(' of ')
}
