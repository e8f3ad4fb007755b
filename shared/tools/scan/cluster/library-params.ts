import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  withFields,
} from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getPolicyName } from '../../controls/control.ts'
import { GOOD_PRACTICES } from '../../controls/good-practices.ts'
import {
  createParams,
  LIST_VARIABLE,
  PARAM_KIND,
  PARAM_REF,
  parseWrittenItems,
  toParamItems,
  toWrittenItems,
} from '../../controls/params.ts'
import { groupsOf } from '../../grouped.ts'
import { type GivenObject, isLive } from './given.ts'
import { BINDING, getKind, POLICY } from './kinds.ts'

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
      const data = Object.fromEntries(group.map(({ key, list }) => [key, list]))
      // Two lists for one key give two versions of the ConfigMap, which is reported as a conflict.
      return group.map(({ given, key, list }) => ({
        ...given,
        object: createParams({ ...data, [key]: list }),
      }))
    },
  )
  return [...changed, ...params]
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
