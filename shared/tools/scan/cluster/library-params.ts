import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  withFields,
} from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { InputError } from '../../apiserver/source.ts'
import { getPolicyName } from '../../controls/control.ts'
import { GOOD_PRACTICES } from '../../controls/good-practices.ts'
import {
  createParams,
  LIST_VARIABLE,
  PARAM_KIND,
  PARAM_REF,
  parseWrittenItems,
  splitList,
  toParamItems,
  toWrittenItems,
} from '../../controls/params.ts'
import { groupsOf } from '../../grouped.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { type GivenObject, isLive } from './given.ts'
import { BINDING, getKind, POLICY } from './kinds.ts'

const ADVICE = 'remove the ConfigMap, or print the library again with its lists as --param'

/** A policy that `countersign library` has printed with a list in it. */
interface PrintedPolicy {
  given: GivenObject
  key: string
  list: string
}

/**
 * Moves the lists of a printed library into its ConfigMap, where a built-in library has them. The
 * two are then the same policies, and a ConfigMap of the user's sets the lists of either. A
 * cluster's own policies stay as they are, since it reads no ConfigMap for them.
 */
export function withLibraryParams(all: readonly GivenObject[]): GivenObject[] {
  const printed = all.flatMap(findPrinted)
  const names = new Set(printed.map(({ given }) => getName(given.object)))
  const changed = all.map((each) => {
    const policy = printed.find(({ given }) => given === each)
    if (policy) return withSpec(each, readFromParams(policy))
    const isBinding =
      getKind(each) === BINDING && names.has(stringAt(each.object, 'spec', 'policyName'))
    return isBinding ? withSpec(each, { paramRef: PARAM_REF }) : each
  })
  const params = groupsOf(printed, ({ given }) => `${given.from} ${given.apply}`).flatMap(
    (group) => {
      const toData = (policies: readonly PrintedPolicy[]) =>
        Object.fromEntries(policies.map(({ key, list }) => [key, list]))
      const inFileOf = (given: GivenObject) =>
        group.filter((each) => getFile(each.given) === getFile(given))
      // Two lists for one key give two versions of the ConfigMap, which is reported as a conflict.
      return group.map(({ given, key, list }) => ({
        ...given,
        object: createParams({ ...toData(group), ...toData(inFileOf(given)), [key]: list }),
        isPrintedLists: true as const,
      }))
    },
  )
  return [...changed, ...params]
}

/**
 * Takes the versions of one object, and drops the printed lists that the user's ConfigMap repeats.
 * Says so if it overrides those of a library, because a cluster would then decide otherwise.
 */
export function withoutRepeatedLists(
  versions: readonly GivenObject[],
  diagnostics: ScanDiagnostics,
): readonly GivenObject[] {
  const printed = versions.filter(({ isPrintedLists }) => isPrintedLists)
  if (printed.length === 0) return versions
  const maps = versions.filter(
    ({ from, isPrintedLists }) => from !== 'libraries' && !isPrintedLists,
  )
  for (const lists of printed.every(({ from }) => from === 'libraries') ? printed : []) {
    for (const map of maps) {
      const keys = listDifferingKeys(lists, map)
      if (keys.length === 0) continue
      const message = `this ConfigMap overrides ${keys.join(', ')} of ${getFile(lists)} in the scan, but a cluster reads no ConfigMap and enforces what that file says: ${ADVICE}`
      diagnostics.notice('assumed', message, map.locate?.('metadata.name'))
    }
  }
  const isRepeated = (lists: GivenObject) =>
    maps.some((map) => !isLive(map) && listDifferingKeys(lists, map).length === 0)
  return versions.filter((each) => !(each.isPrintedLists && isRepeated(each)))
}

/** The error for two versions that differ, if one of them stands for printed lists. */
export function describeListConflict(one: GivenObject, other: GivenObject): InputError | undefined {
  const [lists, rival] = one.isPrintedLists ? [one, other] : [other, one]
  if (!lists.isPrintedLists) return undefined
  const rest = rival.isPrintedLists
    ? `those in ${getFile(rival)}, so neither is used: give only one of them`
    : `this ConfigMap, which no cluster reads, so neither is used: ${ADVICE}`
  const message = `the lists in ${getFile(lists)} differ from ${rest}`
  return { message, place: rival.locate?.('metadata.name') }
}

function listDifferingKeys(lists: GivenObject, map: GivenObject): string[] {
  const getItems = ({ object }: GivenObject, key: string) =>
    [...new Set(splitList(stringAt(object, 'data', key)))].sort().join()
  return Object.keys(objectAt(lists.object, 'data')).filter(
    (key) => getItems(lists, key) !== getItems(map, key),
  )
}

function getFile({ locate }: GivenObject): string {
  return locate?.('metadata.name').file ?? 'the printed library'
}

function findPrinted(given: GivenObject): PrintedPolicy[] {
  const { object } = given
  if (getKind(given) !== POLICY || isLive(given) || fieldAt(object, 'spec', 'paramKind')) return []
  const key = GOOD_PRACTICES.find((each) => getPolicyName(each) === getName(object))?.param?.key
  const variable = objectsAt(object, 'spec', 'variables').find(({ name }) => name === LIST_VARIABLE)
  const list = parseWrittenItems(stringAt(variable, 'expression'))
  return key === undefined || list === undefined ? [] : [{ given, key, list }]
}

function readFromParams({ given, key, list }: PrintedPolicy): JsonObject {
  const rewrite = (field: string) =>
    objectsAt(given.object, 'spec', field).map((each) => ({
      ...each,
      expression: stringAt(each, 'expression').replace(toWrittenItems(list), toParamItems(key)),
    }))
  return {
    paramKind: PARAM_KIND,
    matchConditions: rewrite('matchConditions'),
    variables: rewrite('variables'),
  }
}

function withSpec(each: GivenObject, fields: JsonObject): GivenObject {
  const spec = { ...objectAt(each.object, 'spec'), ...fields }
  return { ...each, object: withFields(each.object, { spec }) }
}
