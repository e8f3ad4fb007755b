import { textAt } from '#shared/json/fields.ts'
import { reportFluxVariable } from '../../flux-variables.ts'
import { MAX_NAME_CHARS, MIN_PREFIX_CHARS } from '../../long-names.ts'
import { Origin } from '../../notes.ts'
import type { MigrationSettings } from '../../plan.ts'
import { adviseOnRewriting } from '../legacy-support.ts'
import { type Parent, readParent } from '../policy.ts'
import { getRuleType, listWrittenRules } from '../rules.ts'
import type { ValidatingPlan } from './plan.ts'
import { planRule } from './rule.ts'
import { readPart, validateRuleShape } from './shapes.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'

/** The plans for the validate rules of a policy. Every other rule but `verifyImages` is reported. */
export function planValidation(source: Origin, settings: MigrationSettings) {
  const root = new Origin(source.file, source.object)
  const rules = listWrittenRules(root).filter(({ rule }) => getRuleType(rule) !== 'verifyImages')
  const parent = rules.length > 0 ? readParent(root, settings) : undefined
  if (parent === undefined) return { plans: [], origins: [root] }
  const isAlone = parent.spec.rules.length === 1
  const origins = rules.map(({ at }) => at.fork())
  const plans = rules.flatMap(({ rule: written }, index): ValidatingPlan[] => {
    const at = origins[index] ?? root
    const type = getRuleType(written)
    try {
      if (type === 'mutate' || type === 'generate')
        throw new Untranslatable(
          `${type} rules are not translated: ${adviseOnRewriting(type, written, root.object.value)}`,
        )
      if (reportFluxVariable(written, at)) return []
      const rule = readPart(validateRuleShape, written, at)
      if (parent.spec.applyRules === 'One' && !isAlone)
        throwUntranslatable('a rule under applyRules: One')
      if (isAlone) return planRule(rule, parent.name, parent, at)
      const name = joinNames(parent, rule.name)
      return planRule(rule, name, parent, at).map((plan) => ({
        ...plan,
        fullName: `${parent.name}-${rule.name}${plan.name.slice(name.length)}`,
      }))
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error
      // No policy is written for this rule, so its earlier notes no longer apply.
      at.notes.length = 0
      const name = textAt(written, 'name') ?? String(index + 1)
      ;(error.origin ?? at).report('omitted', `rule ${name}: ${error.message}`)
      return []
    }
  })
  return { plans, origins }
}

/** Joins the policy's name and the rule's. If that is too long, each loses its last words. */
function joinNames({ name, spec }: Parent, rule: string): string {
  const toWords = (text: string) => text.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '-')
  const cut = (text: string, most: number) =>
    text.length > most ? text.slice(0, most + 1).replace(/-[^-]*$/, '') : text
  const longest = Math.max(...spec.rules.map((each) => toWords(textAt(each, 'name') ?? '').length))
  const prefix = cut(name, Math.max(MAX_NAME_CHARS - longest - 1, MIN_PREFIX_CHARS))
  return `${prefix}-${cut(toWords(rule), MAX_NAME_CHARS - prefix.length - 1)}`
}
