import { explainDeadGlob, explainGlobMistake, explainUselessGlob } from '../analysis/image-globs.ts'
import { mayTestTagOrDigest } from '../analysis/name-tests.ts'
import {
  explainDeadEntry,
  isMisspelt,
  listNamedResources,
  mayNameCustom,
} from '../analysis/resource-rules.ts'
import { denies } from '../decide.ts'
import type { ExceptionSpec } from '../document/exception.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { type CompiledPolicy, isImagePolicy, type ResourceRule } from '../types.ts'
import { isReview, UNSENT_REVIEWS_MINOR } from '../unlabelled.ts'

export interface Found {
  errors: Diagnostics
  notes: Diagnostics
}

/**
 * Reports what cannot work. It is an error once it `isEnforced`. A trial gets a warning, so that its
 * author does not learn of it afterwards.
 */
export function addRefusal(found: Found, isEnforced: boolean, path: Path, message: string): void {
  if (isEnforced) found.errors.add(path, message)
  else addNote(found.notes, path, `${message}. With Deny, this is an error`)
}

const TESTS_TAG =
  "this may depend on an image's tag or digest, which whoever writes the Pod can add or leave out: select repositories in matchImageReferences, or test only those, as in image.startsWith('registry.example.com/shop/'). To exempt a tag, list it in an exception's images"

/** Reports each condition, extractor, glob and resource of a policy that does not select what it seems to. */
export function checkMatching(policy: CompiledPolicy, path: Path, found: Found): void {
  const refuse = (at: Path, message: string) =>
    addRefusal(found, denies(policy), [...path, ...at], message)
  for (const list of isImagePolicy(policy) ? (['matchConditions', 'images'] as const) : []) {
    for (const [index, { expression }] of policy[list].entries())
      if (mayTestTagOrDigest(expression, [], policy.images))
        refuse([list, index, 'expression'], TESTS_TAG)
  }
  const globs = policy.matchImageReferences.flatMap((each) => ('glob' in each ? each.glob : []))
  for (const [index, reference] of policy.matchImageReferences.entries()) {
    const reason = 'glob' in reference ? explainGlobMistake(reference.glob, globs) : undefined
    if (reason === undefined || !('glob' in reference)) continue
    const at = ['matchImageReferences', index, 'glob']
    const useless = explainUselessGlob(reference.glob, globs)
    if (useless === undefined) addNote(found.notes, [...path, ...at], reason)
    else refuse(at, useless)
  }
  if (policy.mode === 'JSON') return
  for (const list of ['resourceRules', 'excludeResourceRules'] as const) {
    for (const [index, rule] of policy.matchConstraints[list].entries()) {
      const at = [...path, 'matchConstraints', list, index]
      checkRule(rule, policy, list === 'excludeResourceRules', at, found)
    }
  }
}

function checkRule(
  rule: ResourceRule,
  policy: CompiledPolicy,
  isExclusion: boolean,
  path: Path,
  found: Found,
): void {
  const describe = (text: string, reason: string) =>
    `${JSON.stringify(text)} matches no request: ${reason}`
  for (const [index, entry] of rule.resources.entries()) {
    const at = [...path, 'resources', index]
    const dead = explainDeadEntry(rule, entry)
    const reason = isExclusion
      ? dead
      : (dead ?? explainKind(policy, rule, entry) ?? explainUnsentReviews(rule, entry))
    if (dead !== undefined && isMisspelt(rule, entry))
      addRefusal(found, denies(policy), at, describe(entry, dead))
    else if (reason !== undefined) addNote(found.notes, at, describe(entry, reason))
  }
  for (const [index, name] of (rule.resourceNames ?? []).entries()) {
    const reason =
      'names are compared exactly. For a pattern, test request.name in a match condition'
    if (name.includes('*'))
      addNote(found.notes, [...path, 'resourceNames', index], describe(name, reason))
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
