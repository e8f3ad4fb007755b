import { textAt, valueAt } from '#shared/json/fields.ts'
import type { Origin } from '../../notes.ts'
import { isValidSelector } from '../../terms.ts'
import { fits, hasWildcard } from '../../wildcards.ts'
import { AUTOGEN, autogenKinds, getFilters } from '../match.ts'
import type { Parent } from '../policy.ts'
import { getRuleType } from '../rules.ts'
import type { KyvernoMatch } from '../shapes.ts'
import { selectsNoLabels } from './labels.ts'
import type { ValidateRule } from './shapes.ts'
import {
  findTargets,
  listControllers,
  listDebugTargets,
  parseKind,
  type Target,
} from './targets.ts'
import { Untranslatable } from './untranslatable.ts'

/** The resources that a rule names, and those that Kyverno adds to them. */
export function listTargets(rule: ValidateRule, parent: Parent, at: Origin): Target[] {
  const named = getFilters(rule.match, at.at('match')).filters.flatMap(({ filter, origin }) =>
    (filter.resources?.kinds ?? []).flatMap((kind, index) =>
      findTargets(kind, parent.settings.definitions, origin.at('resources', 'kinds', index)),
    ),
  )
  const controllers = listControllers(listAutogenKinds(rule, parent, at))
  if (
    controllers.length > 0 &&
    named.some(({ kind, subresource }) => kind !== 'Pod' || subresource)
  ) {
    throw new Untranslatable(
      `autogen would judge these kinds twice: give Pod a rule of its own, or set the annotation ${AUTOGEN} to none`,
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

function listKinds(match: KyvernoMatch = {}): string[] {
  return [match, ...(match.any ?? []), ...(match.all ?? [])].flatMap(
    (each) => each.resources?.kinds ?? [],
  )
}

/** The controllers for which Kyverno copies this rule. */
function listAutogenKinds(rule: ValidateRule, { spec }: Parent, at: Origin): string[] {
  const hasPod = (kinds: readonly string[]) => kinds.some((each) => parseKind(each).kind === 'Pod')
  const excluded = listKinds(rule.exclude)
  if (!hasPod(listKinds(rule.match)) || (excluded.length > 0 && !hasPod(excluded))) return []
  const policy = at.object.value
  const endsAutogen = (each: unknown) =>
    getRuleType(each) === 'generate' ||
    /"patchesJson6902":"[^"]/.test(JSON.stringify(valueAt(each, 'mutate') ?? null))
  // Only a kind without its version turns autogen on.
  const startsAutogen = (each: unknown) =>
    /"(Pod|DaemonSet|Deployment|Job|StatefulSet|ReplicaSet|ReplicationController|CronJob)"/.test(
      JSON.stringify([valueAt(each, 'match'), valueAt(each, 'exclude')]),
    )
  if (spec.rules.some(endsAutogen) || !spec.rules.some(startsAutogen)) return []
  // At admission, Kyverno looks for the kind in the annotation, and neither trims it nor reads `all`.
  const requested = textAt(policy, 'metadata', 'annotations', AUTOGEN)?.split(',')
  const kinds = autogenKinds(policy, spec.rules)
  const covered = kinds.filter((kind) => requested?.includes(kind) ?? true)
  const ignored = kinds.filter((kind) => kind !== 'Pod' && !covered.includes(kind))
  if (ignored.length > 0) {
    at.root('metadata', 'annotations', AUTOGEN).report(
      'note',
      `Kyverno does not apply this to ${ignored.join(', ')}: list the kinds by name and without spaces, or remove the annotation`,
    )
  }
  return covered
}

/**
 * The namespace selector that the API server can evaluate in place of an expression, and the targets
 * that are left with it. The API server passes whatever has no namespace, and tests a Namespace itself.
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
