import { textAt } from '#shared/json/fields.ts'
import { policyKey } from '#shared/policy/types.ts'
import { getDecidingFields, reportFluxVariable } from '../flux-variables.ts'
import type { Origin } from '../notes.ts'
import type { MigrationOptions } from '../plan.ts'
import { findExceptionUse } from './exception-flags.ts'
import { getRuleType, listWrittenRules, verifiesImages } from './rules.ts'
import { listEntries, namesRule } from './validate/exceptions.ts'

const MAYBE_IGNORED =
  'Kyverno may never have applied this exception, because by default it applies none'

const NAME_THE_FLAGS =
  'pass --exception-namespace or --ignore-exceptions to say which exceptions Kyverno applies'

const REWRITE = 'as a PolicyException of policies.kyverno.io'

export function isLegacyException(value: Record<string, unknown>): boolean {
  return (
    value.kind === 'PolicyException' && /^kyverno\.io\//.test(textAt(value, 'apiVersion') ?? '')
  )
}

/** Notes what becomes of each exception of `kyverno.io`. */
export function reportLegacyExceptions(all: readonly Origin[], options: MigrationOptions): void {
  const policies = groupRulesByPolicy(all, options)
  for (const exception of all.filter(({ object }) => isLegacyException(object.value))) {
    if (!options.ignoreExceptions && reportFluxVariable(getDecidingFields(exception), exception))
      continue
    const at = exception.at('kind')
    const use = findExceptionUse(exception, options)
    const name = textAt(exception.object.value, 'metadata', 'name') ?? 'this exception'
    if (use.is === 'ignored') {
      at.report('note', `${name} is not written: Kyverno ignores it, because ${use.reason}`)
    } else if (use.is === 'without-namespace') {
      const message = `${name} is not written, because its namespace decides whether Kyverno applies it: set metadata.namespace`
      exception.at('metadata').report('closed', message)
    } else {
      if (options.validate) reportUntranslatedParts(exception, policies)
      else at.report('closed', `write this ${REWRITE}; until then it exempts nothing`)
      if (use.is === 'applied') continue
      const advice = `${MAYBE_IGNORED}: ${NAME_THE_FLAGS}`
      if (options.validate && namesValidateRule(exception, policies))
        at.report('closed', `${name} is not written. ${advice}`)
      else if (exception.notes.length > 0) at.report('note', advice)
    }
  }
}

function namesValidateRule(exception: Origin, policies: ReadonlyMap<string, unknown[]>): boolean {
  return listEntries(exception).some(({ policy = '', patterns }) =>
    (policies.get(policy) ?? []).some(
      (rule) => getRuleType(rule) === 'validate' && namesRule(patterns, textAt(rule, 'name') ?? ''),
    ),
  )
}

/** What to do with an exception of `policies.kyverno.io`, which Countersign loads as it is. */
export function adviseOnCelException(exception: Origin, options: MigrationOptions): string {
  const use = findExceptionUse(exception, options)
  switch (use.is) {
    case 'applied':
      return 'this needs no migration: copy it to your policies'
    case 'ignored':
      return `do not copy this exception, or it starts to apply: Kyverno ignores it, because ${use.reason}`
    case 'without-namespace':
      return `copy this exception to your policies only if it is applied in the namespace ${options.exceptionNamespace}`
    case 'unknown':
      return `this needs no migration, but ${MAYBE_IGNORED}: before you copy it, ${NAME_THE_FLAGS}`
  }
}

/** Groups the input's rules by policy. The key is the name by which exceptions refer to it. */
function groupRulesByPolicy(all: readonly Origin[], options: MigrationOptions) {
  const policies = new Map<string, unknown[]>()
  for (const root of all) {
    const { value } = root.object
    const name = textAt(value, 'metadata', 'name') ?? ''
    const namespace =
      value.kind === 'Policy' && (textAt(value, 'metadata', 'namespace') ?? options.namespace)
    const id = policyKey({ name, ...(namespace && { namespace }) })
    const rules = listWrittenRules(root).map(({ rule }) => rule)
    if (rules.length > 0) policies.set(id, [...(policies.get(id) ?? []), ...rules])
  }
  return policies
}

/** Each note is about one part, because the exception is still written for its other parts. */
function reportUntranslatedParts(exception: Origin, policies: ReadonlyMap<string, unknown[]>) {
  const at = exception.at('kind')
  const entries = listEntries(exception)
  const hasKnownPolicy = entries.some(({ policy = '' }) => policies.has(policy))
  const missing = new Set(
    entries.map(({ policy }) => policy).filter((id) => !policies.has(id ?? '')),
  )
  if (missing.size > 0) {
    const names = [...missing].map((id) => `the policy ${id ?? 'without a name'}`).join(' or ')
    at.report(
      hasKnownPolicy ? 'note' : 'closed',
      `no exception is written for ${names}, which is not in the input: add that policy to the input if Kyverno has it, or else remove ${hasKnownPolicy ? 'its entry' : 'this exception'}`,
    )
  }
  for (const { policy = '', patterns } of entries) {
    for (const rule of policies.get(policy) ?? []) {
      const name = textAt(rule, 'name') ?? ''
      if (!namesRule(patterns, name) || !verifiesImages(rule)) continue
      at.report(
        'closed',
        `no exception is written for rule ${name} of ${policy}, which verifies images: write that part ${REWRITE}; until then nothing is exempt from that rule`,
      )
    }
  }
}
