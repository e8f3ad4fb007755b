import { explainDeadGlob, explainGlobMistake } from '../analysis/image-globs.ts'
import { explainDeadEntry, listNamedResources, mayNameCustom } from '../analysis/resource-rules.ts'
import type { ExceptionSpec } from '../document/exception.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import type { CompiledPolicy, ResourceRule } from '../types.ts'
import { isReview, UNSENT_REVIEWS_MINOR } from '../unlabelled.ts'

// These are warnings, not errors, because stored configs and bundles have to keep loading.

/** Warns of each glob and resource of a policy that does not match what it seems to name. */
export function addMatchNotes(policy: CompiledPolicy, path: Path, notes: Diagnostics): void {
  const globs = policy.matchImageReferences.flatMap((each) => ('glob' in each ? each.glob : []))
  for (const [index, reference] of policy.matchImageReferences.entries()) {
    const reason = 'glob' in reference ? explainGlobMistake(reference.glob, globs) : undefined
    if (reason !== undefined)
      addNote(notes, [...path, 'matchImageReferences', index, 'glob'], reason)
  }
  if (policy.mode === 'JSON') return
  for (const list of ['resourceRules', 'excludeResourceRules'] as const) {
    for (const [index, rule] of policy.matchConstraints[list].entries()) {
      const at = [...path, 'matchConstraints', list, index]
      addRuleNotes(rule, list === 'resourceRules' ? policy : undefined, at, notes)
    }
  }
}

/** `policy` is absent for a rule that excludes. */
function addRuleNotes(
  rule: ResourceRule,
  policy: CompiledPolicy | undefined,
  path: Path,
  notes: Diagnostics,
): void {
  const note = (list: 'resources' | 'resourceNames', index: number, reason: string) =>
    addNote(
      notes,
      [...path, list, index],
      `${JSON.stringify(rule[list]?.[index])} matches no request: ${reason}`,
    )
  for (const [index, entry] of rule.resources.entries()) {
    const reason =
      explainDeadEntry(rule, entry) ??
      (policy && (explainKind(policy, rule, entry) ?? explainUnsentReviews(rule, entry)))
    if (reason !== undefined) note('resources', index, reason)
  }
  for (const [index, name] of (rule.resourceNames ?? []).entries()) {
    if (name.includes('*'))
      note(
        'resourceNames',
        index,
        'names are compared exactly. For a pattern, test request.name in a match condition',
      )
  }
}

/** Why this kind of policy gets none of the requests that the entry matches. */
function explainKind(policy: CompiledPolicy, rule: ResourceRule, entry: string) {
  if (policy.mutations && rule.operations.every((each) => each === 'DELETE' || each === 'CONNECT'))
    return 'only CREATE and UPDATE are mutated, so add one of them to operations'
  if (policy.namespace === undefined || entry.startsWith('*')) return undefined
  const named = listNamedResources(rule.apiGroups, entry)
  // A namespaced policy sees its own Namespace.
  const isOutside = named.every((each) => !each.isNamespaced && each.resource !== 'namespaces')
  return named.length > 0 && isOutside
    ? `this resource is cluster-scoped, so use the kind ${policy.kind.replace('Namespaced', '')}`
    : undefined
}

/**
 * Warns of each image of an exception that exempts nothing. Only an image policy takes it as a glob.
 * The expressions of another kind may compare a part of an image, but no part has a scheme.
 */
export function addExceptionImageNotes(
  { images }: ExceptionSpec,
  isGlob: boolean,
  path: Path,
  notes: Diagnostics,
): void {
  for (const [index, glob] of images.entries()) {
    const reason = isGlob || glob.includes('://') ? explainDeadGlob(glob) : undefined
    if (reason !== undefined)
      addNote(notes, [...path, 'images', index], `it exempts nothing: ${reason}`)
  }
}

/**
 * Warns of an entry that matches only token and access reviews. The warning does not depend on the
 * cluster's version, since every cluster will eventually be upgraded.
 */
function explainUnsentReviews({ apiGroups }: ResourceRule, entry: string) {
  const named = mayNameCustom(apiGroups, entry) ? [] : listNamedResources(apiGroups, entry)
  return named.length > 0 && named.every(isReview)
    ? `from Kubernetes 1.${UNSENT_REVIEWS_MINOR} on, the API server does not send token and access reviews to webhooks. Remove this resource, and restrict it with RBAC`
    : undefined
}
