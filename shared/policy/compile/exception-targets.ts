import { hashJson } from '../../bytes.ts'
import {
  isAttached,
  type NamedPolicy,
  type PolicyRef,
  reaches,
} from '../analysis/exception-scope.ts'
import { isPolicyKind } from '../document/kinds.ts'
import type { Diagnostics, Path } from '../document/shape.ts'
import { addNote } from '../document/shape.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  type ExceptionOptions,
  isImagePolicy,
  type LeftOutException,
  policyId,
} from '../types.ts'
import type { LoadedException } from './exceptions.ts'
import { addFieldNotes } from './field-notes.ts'

/**
 * Attaches the exceptions that apply to a policy, sorted by name. They become part of its hash,
 * because verdicts depend on them.
 */
export async function withExceptions(
  policy: CompiledPolicy,
  exceptions: readonly LoadedException[],
  options: ExceptionOptions,
): Promise<CompiledPolicy> {
  const reaching = exceptions
    .filter((each) => isAttached(each, policy, options))
    .sort((a, b) => (a.exception.name < b.exception.name ? -1 : 1))
  if (reaching.length === 0) return policy
  const attached = reaching.map((each) => getFormFor(policy, each))
  const priorities = attached.flatMap(({ name, priority }) => (priority ? [[name, priority]] : []))
  const content = [policy.hash, ...reaching.map((each) => each.content), ...priorities]
  const hash = await hashJson(content)
  return { ...policy, hash, exceptions: attached }
}

function getFormFor(
  policy: CompiledPolicy,
  { exception, forValidating = exception }: LoadedException,
): CompiledException {
  return isImagePolicy(policy) ? exception : forValidating
}

/** Lists the exceptions that name a policy, and that only the config keeps from it. */
export function listLeftOut(
  policy: CompiledPolicy,
  exceptions: readonly LoadedException[],
  options: ExceptionOptions,
): LeftOutException[] {
  if (policy.autogen !== undefined) return []
  return exceptions
    .filter((each) => isAttached(each, policy, { crossNamespace: true }))
    .filter((each) => !isAttached(each, policy, options))
    .map((each) => ({ policy: policyId(policy), exception: getFormFor(policy, each) }))
}

/**
 * Marks an exception that stays in these namespaces, so that no other request evaluates it. An error
 * in its conditions would otherwise be an error of a ValidatingPolicy in every namespace.
 */
export function confine(
  loaded: LoadedException,
  onlyIn: string | readonly string[],
): LoadedException {
  const { exception, forValidating } = loaded
  return {
    ...loaded,
    exception: { ...exception, onlyIn },
    ...(forValidating && { forValidating: { ...forValidating, onlyIn } }),
  }
}

/** Warns of each `policyRefs` entry that matches no policy. `path` is the exception's. */
export function addTargetNotes(
  { refs, namespace }: LoadedException,
  policies: readonly NamedPolicy[],
  options: ExceptionOptions,
  path: Path,
  notes: Diagnostics,
): void {
  for (const [index, ref] of refs.entries()) {
    if (policies.some((policy) => reaches(ref, namespace, policy, options))) continue
    const message = whyNothing(ref, namespace, policies)
    addNote(notes, [...path, 'spec', 'policyRefs', index], `it exempts nothing: ${message}`)
  }
}

/** Warns of each field in the conditions that no kind of the named policies has. `path` is the exception's. */
export function addExceptionFieldNotes(
  { exception, refs }: LoadedException,
  policies: readonly CompiledPolicy[],
  path: Path,
  notes: Diagnostics,
): void {
  const rules = policies
    .filter((policy) => refs.some(({ kind, name }) => kind === policy.kind && name === policy.name))
    .flatMap(({ matchConstraints }) => matchConstraints.resourceRules)
  const conditions = exception.matchConditions.map(
    ({ expression }, index) =>
      [[...path, 'spec', 'matchConditions', index, 'expression'], expression] as const,
  )
  addFieldNotes(conditions, rules, {}, notes)
}

function whyNothing(
  { kind, name }: PolicyRef,
  namespace: string,
  policies: readonly NamedPolicy[],
): string {
  if (!isPolicyKind(kind))
    return `${JSON.stringify(kind)} is not a kind of policy that Countersign runs`
  const others = policies.filter((policy) => policy.kind === kind && policy.name === name)
  const what = `${kind} ${JSON.stringify(name)}`
  if (others.length === 0) return `there is no ${what}`
  const where = [...new Set(others.map((other) => other.namespace))].sort().join(', ')
  return `${what} is in namespace ${where}, and the exception is in ${namespace}: give it the policy's metadata.namespace. With exceptions.crossNamespace in the config, any namespace could exempt from the policies of all others`
}
