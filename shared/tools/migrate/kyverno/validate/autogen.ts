import { CONTROLLERS } from '#shared/admission/workloads.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import type { Origin } from '../../notes.ts'
import { WORKLOAD_KINDS } from '../../workloads.ts'
import { isEnforce } from '../actions.ts'
import { AUTOGEN, autogenKinds, listDescriptions } from '../match.ts'
import type { Parent } from '../policy.ts'
import { getRuleType } from '../rules.ts'
import type { ValidateRule } from './shapes.ts'
import { parseKind } from './targets.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'

/** The controllers for which Kyverno copies a rule. */
export function listAutogenKinds(rule: ValidateRule, { spec }: Parent, at: Origin): string[] {
  const policy = at.object.value
  const kinds = findKinds(policy, spec.rules)
  if (kinds.length > 0 && rule.name.startsWith('autogen-'))
    throw new Untranslatable(
      'Kyverno replaces this rule with one that it generates from the rule for Pods: delete this rule',
    )
  const excluded = listKinds({ exclude: rule.exclude })
  if (!hasPod(listKinds({ match: rule.match })) || (excluded.length > 0 && !hasPod(excluded)))
    return []
  // At admission, Kyverno decides on autogen from only the validate rules with the same action.
  const isEnforced = (each: unknown) =>
    isEnforce(textAt(each, 'validate', 'failureAction') ?? spec.validationFailureAction)
  const alike = spec.rules.filter(
    (each) => getRuleType(each) === 'validate' && isEnforced(each) === isEnforced(rule),
  )
  const isSent = (kind: string) =>
    spec.rules.flatMap(listKinds).some((each) => parseKind(each).kind === kind)
  if (kinds.length === 0 && findKinds(policy, alike).some(isSent))
    throwUntranslatable(
      'a rule whose autogen is turned off only by a rule of another type or action',
    )
  // Kyverno looks for the exact kind in the annotation. It neither trims spaces nor expands `all`.
  const requested = textAt(policy, 'metadata', 'annotations', AUTOGEN)?.split(',')
  const ignored = kinds.filter((kind) => requested?.includes(kind) === false)
  if (ignored.length > 0) {
    const message = `Kyverno does not apply this to ${ignored.join(', ')}: list the kinds by name and without spaces, or remove the annotation`
    at.root('metadata', 'annotations', AUTOGEN).report('note', message)
  }
  return kinds.filter((kind) => !ignored.includes(kind))
}

/** Lists the controller kinds that autogen covers. A single rule can turn it off for the policy. */
function findKinds(policy: unknown, rules: readonly unknown[]): string[] {
  const lists = listDescriptions(rules).map(readKinds)
  const isMixed = lists.some((kinds) => kinds.length > 1 && hasPod(kinds))
  // Only a kind that is written without a version turns autogen on.
  const isNeeded = lists.flat().some((kind) => WORKLOAD_KINDS.includes(kind))
  const mutations = rules.flatMap((rule) =>
    [valueAt(rule, 'mutate'), valueAt(rule, 'mutate', 'foreach')].flat(),
  )
  const hasPatch = mutations.some((each) => textAt(each, 'patchesJson6902'))
  const generates = rules.some((rule) => getRuleType(rule) === 'generate')
  if (isMixed || !isNeeded || hasPatch || generates) return []
  return autogenKinds(policy, rules).filter((kind) =>
    CONTROLLERS.some((each) => each.kind === kind),
  )
}

function readKinds(description: unknown): string[] {
  return [valueAt(description, 'kinds')].flat().filter((each) => typeof each === 'string')
}

function listKinds(rule: unknown): string[] {
  return listDescriptions([rule]).flatMap(readKinds)
}

function hasPod(kinds: readonly string[]): boolean {
  return kinds.some((each) => parseKind(each).kind === 'Pod')
}
