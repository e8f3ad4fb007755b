import { textAt } from '#shared/json/fields.ts'
import { POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import { findFluxVariable } from '../flux-variables.ts'
import type { Origin } from '../notes.ts'
import type { MigrationOptions } from '../plan.ts'

/** Since this 1.x release, an empty `--exceptionNamespace` means no namespace instead of all. */
const FIRST_MINOR_THAT_NEEDS_NAMESPACE = 13

/** Since 1.17.2, `--exceptionNamespace` also limits the exceptions of `policies.kyverno.io`. */
const FIRST_MINOR_THAT_LIMITS_CEL_EXCEPTIONS = 17

/** Kyverno stores every exception, but its flags decide which of them it applies. */
export type ExceptionUse =
  | { is: 'applied' }
  /** The user has not told `migrate` which flags Kyverno runs with. */
  | { is: 'unknown' }
  /** Kyverno applies the exceptions of one namespace only, and this exception has no namespace. */
  | { is: 'without-namespace' }
  | { is: 'ignored'; reason: string }

/** Whether Kyverno applies a PolicyException of either API group. */
export function findExceptionUse({ object }: Origin, options: MigrationOptions): ExceptionUse {
  const { exceptionNamespace: read, kyvernoVersion } = options
  if (options.ignoreExceptions) return { is: 'ignored', reason: 'exceptions are turned off' }
  if (read === undefined) return { is: 'unknown' }
  const isCel = textAt(object.value, 'apiVersion')?.startsWith(`${POLICY_GROUP}/`)
  const minor = kyvernoVersion?.minor ?? Number.POSITIVE_INFINITY
  if (read === '*' || (isCel && minor < FIRST_MINOR_THAT_LIMITS_CEL_EXCEPTIONS))
    return { is: 'applied' }
  if (read === '') {
    return isCel || minor < FIRST_MINOR_THAT_NEEDS_NAMESPACE
      ? { is: 'applied' }
      : { is: 'ignored', reason: 'it has no --exceptionNamespace' }
  }
  const namespace = textAt(object.value, 'metadata', 'namespace')
  if (!namespace) return { is: 'without-namespace' }
  if (namespace === read) return { is: 'applied' }
  const since = isCel ? `since 1.${FIRST_MINOR_THAT_LIMITS_CEL_EXCEPTIONS}.2 ` : ''
  return { is: 'ignored', reason: `${since}it reads only the exceptions in the namespace ${read}` }
}

/** True if Kyverno applies the exception, or may do so because its flags are unknown. */
export function mayApply(exception: Origin, options: MigrationOptions): boolean {
  const namespace = textAt(exception.object.value, 'metadata', 'namespace')
  // The Flux variable may expand to the namespace whose exceptions Kyverno applies.
  if (options.exceptionNamespace && findFluxVariable(namespace, exception)) return true
  return ['applied', 'unknown'].includes(findExceptionUse(exception, options).is)
}
