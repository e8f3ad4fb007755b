import { textAt, valueAt } from '#shared/json/fields.ts'
import type { MigrationOptions } from '../plan.ts'
import type { CountedRule } from './rules.ts'

/** The last 1.x release that runs the policies and exceptions of `kyverno.io`. */
const LAST_MINOR = 19

const NO_LONGER_RUN = `Kyverno 1.${LAST_MINOR + 1} no longer runs the policies of kyverno.io`

function isPastLastRelease({ kyvernoVersion }: MigrationOptions): boolean {
  return (kyvernoVersion?.minor ?? 0) > LAST_MINOR
}

/** The end of a note about a rule or policy for which nothing is written. */
export function describeLeftBehind(options: MigrationOptions): string {
  return isPastLastRelease(options)
    ? `it has no effect until you rewrite it, since ${NO_LONGER_RUN}`
    : `it stays with Kyverno, which runs it up to version 1.${LAST_MINOR}`
}

/** Returns hints on how long Kyverno still runs the untranslated rules, once for all of them. */
export function listSupportHints(rules: readonly CountedRule[], options: MigrationOptions) {
  const legacy = rules.filter(({ apiVersion }) => apiVersion.startsWith('kyverno.io/'))
  const left = legacy.filter(({ policies }) => policies.length === 0)
  const hints: string[] = []
  if (left.length > 0) {
    hints.push(
      isPastLastRelease(options)
        ? `${NO_LONGER_RUN}, so their rules that are left behind have no effect until you rewrite them.`
        : `Rules that are left behind can stay in Kyverno up to 1.${LAST_MINOR}. ${NO_LONGER_RUN}, so rewrite those before you upgrade.`,
    )
  }
  if (left.length < legacy.length && isPastLastRelease(options)) {
    hints.push(
      `The translated rules have not been enforced since the upgrade to Kyverno 1.${LAST_MINOR + 1}. Before you deploy them, see what they would deny with countersign audit --policies.`,
    )
  }
  return hints
}

/** A rule with targets changes existing objects, which Countersign does not do. */
export function mutatesRequests(rule: unknown): boolean {
  const has = (key: string) => Boolean(valueAt(rule, 'mutate', key))
  return ['patchStrategicMerge', 'patchesJson6902', 'foreach'].some(has) && !has('targets')
}

/** Returns advice on which kind of policy replaces a `mutate` or `generate` rule. */
export function adviseOnRewriting(type: 'mutate' | 'generate', rule: unknown, policy: unknown) {
  const prefix = textAt(policy, 'kind') === 'Policy' ? 'Namespaced' : ''
  if (type === 'generate') return `rewrite it as a ${prefix}GeneratingPolicy for Kyverno`
  return mutatesRequests(rule)
    ? `rewrite it as a ${prefix}MutatingPolicy, which Countersign applies before it validates`
    : `rewrite it as a ${prefix}MutatingPolicy for Kyverno, since Countersign changes no existing objects`
}
