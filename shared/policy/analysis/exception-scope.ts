import { isNamespace } from '../names.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  compareTexts,
  type ExceptionOptions,
  POLICY_SCOPES,
} from '../types.ts'
import {
  excludesNamespaceObjects,
  listNamedNamespaces,
  matchesNamespaceObjects,
} from './exception-namespaces.ts'

// The loader applies these rules to files, and a function applies them to a policy bundle.

/** A policy as an exception names it. */
export interface PolicyRef {
  kind: string
  name: string
}

/** The identity of a policy document, valid or not. */
export type NamedPolicy = Pick<CompiledPolicy, 'kind' | 'name' | 'namespace'>

/** An exception, the namespace that holds it, and the policies that it names. */
export interface PlacedException {
  exception: CompiledException
  namespace: string
  refs: readonly PolicyRef[]
}

/** True if the config accepts exceptions from this namespace. */
export function isAllowedNamespace(
  namespace: string,
  { namespaces = ['*'], central }: ExceptionOptions,
): boolean {
  return namespace === central || namespaces.includes('*') || namespaces.includes(namespace)
}

/**
 * Matches a reference by kind, name and namespace. Kyverno ignores the namespace, so that anyone
 * who can create an exception there can bypass the policies of every namespace.
 */
export function reaches(
  ref: PolicyRef,
  namespace: string,
  policy: NamedPolicy,
  { crossNamespace = false }: ExceptionOptions,
): boolean {
  if (ref.kind !== policy.kind || ref.name !== policy.name) return false
  return policy.namespace === undefined || policy.namespace === namespace || crossNamespace
}

/** True if the config lets the exception exempt from this policy. */
export function isAttached(
  { refs, namespace }: PlacedException,
  policy: NamedPolicy,
  options: ExceptionOptions,
): boolean {
  return (
    isAllowedNamespace(namespace, options) &&
    refs.some((ref) => reaches(ref, namespace, policy, options))
  )
}

/** Where an exception may apply, if that is not its own namespace alone. */
export interface WideScope {
  /** Undefined if nothing plainly limits it. An empty name stands for cluster-scoped objects. */
  namespaces: readonly string[] | undefined
  /** A policy that it names and that matches Namespaces, unless its conditions leave those out. */
  namespacePolicy: string | undefined
}

/**
 * Returns undefined only if the exception can apply to nothing outside its own namespace. The kind
 * of a reference decides, so that the answer is the same for a file that is linted without its policies.
 */
export function findWideScope(
  { exception, namespace, refs }: PlacedException,
  policies: readonly CompiledPolicy[],
  options: ExceptionOptions,
): WideScope | undefined {
  const running = refs.filter(({ kind }) => Object.hasOwn(POLICY_SCOPES, kind))
  const targets = policies.filter((policy) =>
    running.some((ref) => reaches(ref, namespace, policy, options)),
  )
  const named = listNamedNamespaces(exception)
  // A namespaced policy applies in one namespace, which is another only under `crossNamespace`.
  const namespaces = running.some(({ kind }) => !kind.startsWith('Namespaced'))
    ? named
    : [...new Set(targets.flatMap((each) => each.namespace ?? []))].filter(
        (each) => named?.includes(each) ?? true,
      )
  const namespacePolicy = excludesNamespaceObjects(exception)
    ? undefined
    : targets.find((each) => each.namespace === undefined && matchesNamespaceObjects(each))?.name
  const stays = namespacePolicy === undefined && namespaces?.every((each) => each === namespace)
  return stays ? undefined : { namespaces, namespacePolicy }
}

/** The namespaces that the conditions plainly limit an exception to, if all have valid names. */
export function listLimits({ exception }: PlacedException): string[] | undefined {
  const named = listNamedNamespaces(exception)
  return named?.every(isNamespace) ? named : undefined
}

/** True if the exception would load in the central namespace, because it names where it applies. */
export function fitsCentral(loaded: PlacedException, { namespacePolicy }: WideScope): boolean {
  return namespacePolicy === undefined && listLimits(loaded) !== undefined
}

/**
 * Guesses the central namespace from the namespaces of the exceptions that need one. A config has
 * only one, so all advice has to name the same.
 */
export function chooseCentral(holders: readonly string[]): string | undefined {
  const groups = [...Map.groupBy(holders, (each) => each)]
  return groups.sort(([a, ofA], [b, ofB]) => ofB.length - ofA.length || compareTexts(a, b))[0]?.[0]
}

/** True if the config lets the exception apply outside its namespace. */
export function isListedAsWide(
  { exception, namespace }: PlacedException,
  { clusterWide = [] }: ExceptionOptions = {},
): boolean {
  return clusterWide.includes(exception.name) || clusterWide.includes(namespace)
}

/** Returns the exception's `onlyIn`, unless it is neither in its own namespace nor a central one. */
export function findOnlyIn(
  placed: PlacedException,
  scope: WideScope | undefined,
  { central }: ExceptionOptions,
): CompiledException['onlyIn'] {
  if (scope === undefined) return placed.namespace
  const limits = placed.namespace === central && fitsCentral(placed, scope) && listLimits(placed)
  if (!limits) return undefined
  return limits.length === 1 ? limits[0] : limits
}
