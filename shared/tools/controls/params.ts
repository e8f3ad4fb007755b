import type { JsonObject } from '../../json.ts'

// A control reads its list in one of two ways. A cluster gets it written into the policy: up to
// Kubernetes 1.37, an API server stops watching ConfigMaps for good once no binding has one as its
// params. A scan reads it from a ConfigMap, which each team or overlay can give.

const PARAMS = { name: 'countersign-library', namespace: 'kube-system' }

export const PARAM_KIND = { apiVersion: 'v1', kind: 'ConfigMap' }

export const PARAM_REF = { ...PARAMS, parameterNotFoundAction: 'Deny' }

/** The variable of a policy that has the items of its list. */
export const LIST_VARIABLE = 'listed'

/** Items are separated by commas or line breaks. A slash at the end of a registry is dropped. */
const SPLIT = ".findAll('[^,\\\\s]([^,\\\\n]*[^,/\\\\s])?')"

/** The items of a list, without a slash at their end. */
export function splitList(list: string): string[] {
  return list.split(/[,\n]/).flatMap((item) => item.trim().replace(/\/$/, '') || [])
}

export function createParams(data: Readonly<Record<string, string>>): JsonObject {
  return { ...PARAM_KIND, metadata: { ...PARAMS }, data }
}

/** Writes the CEL for the items under this key of the ConfigMap. */
export function toParamItems(key: string): string {
  return `params.?data[?'${key}'].orValue('')${SPLIT}`
}

/** Writes the CEL for the items of this list. CEL reads a string as JSON writes it. */
export function toWrittenItems(list: string): string {
  return JSON.stringify(list) + SPLIT
}

/** Returns the list for which `toWrittenItems` gives this expression, if there is one. */
export function parseWrittenItems(expression: string): string | undefined {
  if (!expression.startsWith('"') || !expression.endsWith(SPLIT)) return undefined
  try {
    return JSON.parse(expression.slice(0, -SPLIT.length))
  } catch {
    return undefined
  }
}
