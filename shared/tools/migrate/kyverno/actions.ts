import { textAt, valueAt } from '#shared/json/fields.ts'
import type { Origin } from '../notes.ts'
import type { SourceVersion } from '../plan.ts'
import { ALWAYS, allOf, anyOf, NEVER, namespaceTerm, negated, type RequestTerm } from '../terms.ts'
import { namespaceLabelsTerm } from './match.ts'
import type { KyvernoRule, KyvernoSpec } from './shapes.ts'

/** Where a rule denies. Elsewhere it only audits. */
export function enforcedTerm(
  rule: KyvernoRule,
  spec: KyvernoSpec,
  version: SourceVersion | undefined,
  at: Origin,
): RequestTerm {
  const orDefault = (actions: readonly string[] = []) =>
    actions.length > 0 ? anyOf(actions.map(toTerm)) : defaultTerm(spec, at)
  const own = orDefault(getActions(rule, 'every'))
  if (own.cel === 'true' || (version !== undefined && version.minor >= 19)) return own
  // Before 1.19, the first rule that has an action gives it to the whole policy.
  const shared = entriesRead(version).map((entries) =>
    orDefault(spec.rules.map((each) => getActions(each, entries)).find(({ length }) => length > 0)),
  )
  const enforced = anyOf([own, ...shared])
  if (enforced.cel === own.cel) return own
  const difference = 'before 1.19, Kyverno has one action for the whole policy'
  if (version !== undefined) at.report('note', `${difference}, so this rule denies despite Audit`)
  else at.report('closed', `${difference}: set --kyverno-version; until then this rule denies`)
  return enforced
}

type Entries = 'first' | 'every'

/** The entries of `verifyImages` whose action a release before 1.19 reads. */
function entriesRead(version: SourceVersion | undefined): Entries[] {
  if (version === undefined) return ['first', 'every']
  return [version.minor < 18 ? 'first' : 'every']
}

/** The actions that a rule names. An override of `validate` that enforces is taken to fit. */
function getActions(rule: unknown, entries: Entries): string[] {
  const listAt = (...path: string[]) => [valueAt(rule, ...path)].flat()
  const overrides = listAt('validate', 'failureActionOverrides')
    .flatMap((each) => textAt(each, 'action') ?? [])
    .filter(isEnforce)
  const parts = listAt('verifyImages').slice(0, entries === 'first' ? 1 : undefined)
  const own = [...listAt('validate'), ...parts].flatMap(
    (part) => textAt(part, 'failureAction') ?? [],
  )
  return [...overrides, ...own]
}

/** The action of the spec, where the first override that fits decides. */
function defaultTerm(spec: KyvernoSpec, at: Origin): RequestTerm {
  return (spec.validationFailureActionOverrides ?? []).reduceRight(
    (otherwise, { action, namespaces, namespaceSelector }, index) => {
      const origin = at.root('spec', 'validationFailureActionOverrides', index)
      if (!namespaces && !namespaceSelector && !isEnforce(action)) {
        const message =
          'before 1.18, Kyverno ignores an override without namespaces: name them; until then it is ignored'
        origin.report('closed', message)
        return otherwise
      }
      const there = allOf([
        namespaces ? namespaceTerm(namespaces) : ALWAYS,
        namespaceSelector
          ? namespaceLabelsTerm(namespaceSelector, isEnforce(action), origin)
          : ALWAYS,
      ])
      return isEnforce(action) ? anyOf([there, otherwise]) : allOf([negated(there), otherwise])
    },
    toTerm(spec.validationFailureAction),
  )
}

export function isEnforce(action: string | undefined): boolean {
  return action?.toLowerCase() === 'enforce'
}

function toTerm(action: string | undefined): RequestTerm {
  return isEnforce(action) ? ALWAYS : NEVER
}
