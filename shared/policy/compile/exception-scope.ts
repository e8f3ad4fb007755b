import { isPolicyKind } from '../document/kinds.ts'
import { isNamespace } from '../document/names.ts'
import {
  type CompiledPolicy,
  compareTexts,
  type ExceptionOptions,
  isNamespacedKind,
} from '../types.ts'
import {
  excludesNamespaceObjects,
  listNamedNamespaces,
  matchesNamespaceObjects,
} from './exception-namespaces.ts'
import { reaches } from './exception-targets.ts'
import type { LoadedException } from './exceptions.ts'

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
  { exception, namespace, refs }: LoadedException,
  policies: readonly CompiledPolicy[],
  options: ExceptionOptions,
): WideScope | undefined {
  const running = refs.filter(({ kind }) => isPolicyKind(kind))
  const targets = policies.filter((policy) =>
    running.some((ref) => reaches(ref, namespace, policy, options)),
  )
  const named = listNamedNamespaces(exception)
  // A namespaced policy applies in one namespace, which is another only under `crossNamespace`.
  const namespaces = running.some(({ kind }) => isPolicyKind(kind) && !isNamespacedKind(kind))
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
export function listLimits({ exception }: LoadedException): string[] | undefined {
  const named = listNamedNamespaces(exception)
  return named?.every(isNamespace) ? named : undefined
}

/** True if the exception would load in the central namespace, because it names where it applies. */
export function fitsCentral(loaded: LoadedException, { namespacePolicy }: WideScope): boolean {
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
  { exception, namespace }: LoadedException,
  { clusterWide = [] }: ExceptionOptions = {},
): boolean {
  return clusterWide.includes(exception.name) || clusterWide.includes(namespace)
}

/**
 * Marks an exception that stays in these namespaces, so that no other request evaluates it. An error
 * in its conditions would otherwise be an error of a ValidatingPolicy in every namespace.
 */
export function confine(loaded: LoadedException, namespaces: readonly string[]): LoadedException {
  const { exception, forValidating } = loaded
  const [first, second] = namespaces
  const onlyIn = first !== undefined && second === undefined ? first : namespaces
  return {
    ...loaded,
    exception: { ...exception, onlyIn },
    ...(forValidating && { forValidating: { ...forValidating, onlyIn } }),
  }
}
