import { compile } from '#shared/cel/compile/compile.ts'
import { NEWEST_MINOR } from '#shared/cel/compile/profiles.ts'
import { loadRegex } from '#shared/cel/regex/load.ts'
import type { Diagnostic } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { webhookEnvironment } from '#shared/tools/webhook/conditions.ts'
import { DIFFERENCES } from '#shared/tools/webhook/differences/find.ts'
import { findConditionDifferences } from '#shared/tools/webhook/differences/match-conditions.ts'
import { groupPolicySources } from '#shared/tools/webhook/sources.ts'

const ALREADY_REWRITTEN =
  'Countersign writes that form into the webhooks, so update those that an earlier release wrote'

/** Returns a note for each match condition whose result depends on the version of Kubernetes. */
export async function findVersionNotes(policies: readonly CompiledPolicy[]): Promise<Diagnostic[]> {
  const notes: Diagnostic[] = []
  for (const { base } of groupPolicySources(policies).sources) {
    for (const [index, { expression }] of base.matchConditions.entries()) {
      const kinds = new Set(findConditionDifferences(base, index).map(({ kind }) => kind))
      if (kinds.size === 0) continue
      // No API server evaluates a condition that has one of Kyverno's own functions.
      const environment = webhookEnvironment(NEWEST_MINOR, await loadRegex())
      if (!compile(expression.source, environment).ok) continue
      for (const kind of kinds) {
        const { does, effect, fix } = DIFFERENCES[kind]
        const next =
          kind === 'equality' ? ALREADY_REWRITTEN : 'Then deploy, and update the webhooks'
        const field = `spec.matchConditions[${index}].expression`
        const message = `it ${does}, which ${effect}: ${fix}. ${next}`
        notes.push({ path: `${base.source}:1`, field, message })
      }
    }
  }
  return notes
}
