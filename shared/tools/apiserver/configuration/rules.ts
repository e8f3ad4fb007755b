import type { ObjectField } from '../kinds/validation/field.ts'
import { pathSegmentErrors } from '../kinds/validation/metadata.ts'
import { checkSelector } from '../kinds/validation/selector.ts'

/** A policy's `matchConstraints` or a binding's `matchResources`. */
export function checkMatchResources(match: ObjectField): void {
  match.at('matchPolicy').ifSet?.oneOf('Equivalent', 'Exact')
  checkSelector(match.at('namespaceSelector'))
  checkSelector(match.at('objectSelector'))
  for (const rule of [
    ...match.at('resourceRules').items,
    ...match.at('excludeResourceRules').items,
  ]) {
    const seen = new Set<string>()
    for (const name of rule.at('resourceNames').items) {
      name.satisfies(pathSegmentErrors)
      name.uniqueIn(seen)
    }
    checkRule(rule)
  }
}

/** A mutating policy has no object to change on DELETE. */
export function checkMutableOperations(match: ObjectField): void {
  const rules = match.at('resourceRules')
  for (const rule of rules.items) {
    for (const operation of rule.at('operations').items) {
      operation.movedTo(`${rules.path}.operations`).oneOf('*', 'CONNECT', 'CREATE', 'UPDATE')
    }
  }
}

export function checkRule(rule: ObjectField): void {
  checkList(rule.at('operations'), 'operations')
  for (const operation of rule.at('operations').items) {
    operation.oneOf('*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE')
  }
  checkList(rule.at('apiGroups'), 'API groups')
  checkList(rule.at('apiVersions'), 'API versions')
  for (const version of rule.at('apiVersions').items) version.require()
  checkResources(rule.at('resources'))
  rule.at('scope').ifSet?.oneOf('*', 'Cluster', 'Namespaced')
}

function checkList(list: ObjectField, what: string, wildcard = '*'): void {
  list.require()
  if (list.size > 1 && list.items.some(({ text }) => text === wildcard)) {
    list.invalid(overlap(wildcard, `other ${what}`))
  }
}

/** Order matters: `pods/status` may come before `pods/*`, and `pods` before `*`, but not after. */
function checkResources(resources: ObjectField): void {
  const earlier = new Set<string>()
  for (const entry of resources.items) {
    entry.require()
    for (const wildcard of wildcardsOver(entry.text)) {
      if (earlier.has(wildcard)) entry.invalid(overlap(wildcard, entry.text))
    }
    earlier.add(entry.text)
  }
  checkList(resources, 'resources', '*/*')
  const lastPlain = resources.items.findLast(({ text }) => text !== '' && !text.includes('/'))
  if (earlier.has('*') && lastPlain?.text !== '*') {
    resources.invalid(overlap('*', 'other resources without subresources'))
  }
}

function wildcardsOver(entry: string): string[] {
  const slash = entry.indexOf('/')
  return slash < 0 ? [] : [`${entry.slice(0, slash)}/*`, `*${entry.slice(slash)}`]
}

function overlap(wildcard: string, other: string): string {
  return `if '${wildcard}' is present, must not specify ${other}`
}
