import type { MacroTable } from '../../cel/compile/parse/parse.ts'
import { type AutogenTarget, autogenVariants } from '../../policy/compile/autogen.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { withoutAddedRules } from '../../policy/written-rules.ts'
import { formatCondition } from './differences/match-conditions.ts'
import { neverFails } from './never-fails.ts'
import type { PolicySource } from './sources.ts'
import type { WebhookCondition } from './types.ts'

/** Nothing is parsed for a spec without expressions. */
const NO_MACROS: MacroTable = new Map()

/**
 * The forms of a condition for Pods and each controller group, each guarded by the object's kind.
 */
export function autogenForms({ base, variants }: PolicySource, index: number): WebhookCondition[] {
  const name = base.matchConditions[index]?.name
  const expression = formatCondition(base, index)
  if (name === undefined || expression === undefined) return []
  const matchConstraints = withoutAddedRules(base.matchConstraints)
  const groups = autogenVariants({ matchConstraints }, NO_MACROS)
  if (groups.length === 0) return [{ name, expression }]
  const hasDelete = mayDelete(base)
  const pods = {
    name: `autogen-${name}`,
    expression: guardedByKind([POD], expression, hasDelete),
  }
  const controllers = variants.flatMap((variant): WebhookCondition[] => {
    const source = formatCondition(variant, index)
    const wanted = new Set(
      variant.matchConstraints.resourceRules.flatMap(({ resources }) => resources),
    )
    const targets = groups
      .filter(({ config }) => config === variant.autogen)
      .flatMap((group) => group.targets.filter(({ resource }) => wanted.has(resource)))
    if (source === undefined || targets.length === 0) return []
    return [
      {
        name: `autogen-${variant.autogen}-${name}`,
        expression: guardedByKind(targets, source, hasDelete),
      },
    ]
  })
  // Sorted by controller group name, as in Kyverno.
  return [pods, ...controllers.sort((a, b) => (a.name < b.name ? -1 : 1))]
}

/**
 * The form of a MutatingPolicy's condition. Only the function can show it a template as a Pod. If it
 * may fail, updates are left to the function too, which does not refuse a label on an older Pod.
 */
export function mutatingForms(source: PolicySource, index: number): WebhookCondition[] {
  const condition = source.base.matchConditions[index]
  const forms = autogenForms({ ...source, variants: [] }, index)
  if (condition === undefined || neverFails(condition.expression.ast)) return forms
  return forms.map(({ name, expression }) => ({
    name,
    expression: `request.operation == 'UPDATE' || ${enclose(expression)}`,
  }))
}

const POD: AutogenTarget = { group: '', version: 'v1', kind: 'Pod', resource: 'pods' }

function mayDelete({ matchConstraints }: CompiledPolicy): boolean {
  return matchConstraints.resourceRules.some(({ operations }) =>
    operations.some((operation) => operation === 'DELETE' || operation === '*'),
  )
}

/**
 * Builds `!(kind is one of targets) || (condition)`. Policies that match DELETE test
 * `request.kind`: Kyverno's form reads `object`, which is null there, and would always fail.
 */
function guardedByKind(
  targets: readonly AutogenTarget[],
  source: string,
  hasDelete: boolean,
): string {
  const kinds = targets.map(({ group, version, kind }) =>
    hasDelete
      ? `(request.kind.group == '${group}' && request.kind.version == '${version}' && request.kind.kind == '${kind}')`
      : `(object.apiVersion == '${group === '' ? version : `${group}/${version}`}' && object.kind =='${kind}')`,
  )
  return `!(${[...new Set(kinds)].sort().join(' || ')}) || ${enclose(source)}`
}

/**
 * Puts an expression in parentheses. If it ends in a comment, the closing one goes on a new line.
 */
export function enclose(source: string): string {
  const code = source.replaceAll(/\/\/.*\n|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(\/\/.*$)/g, '$1')
  return code.includes('//') ? `(${source}\n)` : `(${source})`
}
