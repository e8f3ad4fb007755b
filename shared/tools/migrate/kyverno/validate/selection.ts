import type { Origin } from '../../notes.ts'
import { isValidSelector } from '../../terms.ts'
import { fits, hasWildcard } from '../../wildcards.ts'
import { AUTOGEN, getFilters } from '../match.ts'
import type { Parent } from '../policy.ts'
import { listAutogenKinds } from './autogen.ts'
import { selectsNoLabels } from './labels.ts'
import type { ValidateRule } from './shapes.ts'
import { findTargets, listControllers, listDebugTargets, type Target } from './targets.ts'
import { Untranslatable } from './untranslatable.ts'

/** The resources that a rule names, and those that Kyverno adds to them. */
export function listTargets(rule: ValidateRule, parent: Parent, at: Origin): Target[] {
  const named = getFilters(rule.match, at.at('match')).filters.flatMap(({ filter, origin }) =>
    (filter.resources?.kinds ?? []).flatMap((kind, index) =>
      findTargets(kind, parent.settings.definitions, origin.at('resources', 'kinds', index)),
    ),
  )
  // Kyverno's default filters skip ReplicaSets. Their Deployments and their Pods are checked.
  const generated = listAutogenKinds(rule, parent, at).filter((kind) => kind !== 'ReplicaSet')
  const controllers = listControllers(generated)
  if (
    controllers.length > 0 &&
    named.some(({ kind, subresource }) => kind !== 'Pod' || subresource)
  ) {
    throw new Untranslatable(
      `autogen would check these kinds twice: give Pod a rule of its own, or set the annotation ${AUTOGEN} to none`,
      at.at('match'),
    )
  }
  const all = [...named, ...listDebugTargets(named), ...controllers]
  const distinct = new Map(
    all.map((each) => [[each.group, each.version, each.kind, each.subresource].join(), each]),
  )
  return parent.namespace === undefined
    ? [...distinct.values()]
    : keepNamespaced([...distinct.values()])
}

function keepNamespaced(targets: readonly Target[]): Target[] {
  return targets
    .filter(({ isNamespaced }) => isNamespaced !== false)
    .map((each) => (each.isNamespaced ? each : { ...each, isNamespaced: true, needsScope: true }))
}

/**
 * Finds a namespace selector that the API server can evaluate in place of a CEL expression, and the
 * targets that remain with it. Unlike Kyverno, the API server lets every cluster-scoped object
 * through a selector, except a Namespace, which it tests by its own labels.
 */
export function hoistSelector({ match }: ValidateRule, targets: readonly Target[], at: Origin) {
  const [only, ...more] = getFilters(match, at).filters
  const selector = more.length === 0 ? only?.filter.resources?.namespaceSelector : undefined
  const isPlain = selector && isValidSelector(selector) && !hasWildcard(JSON.stringify(selector))
  if (!isPlain) return { targets, hoisted: undefined }
  if (!selectsNoLabels(selector, at)) return { targets: keepNamespaced(targets), hoisted: selector }
  const mayBeNamespace = targets.some(
    ({ kind, isNamespaced }) => !isNamespaced && fits(kind, 'Namespace'),
  )
  return { targets, hoisted: mayBeNamespace ? undefined : selector }
}
