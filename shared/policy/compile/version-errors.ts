import type { PolicyDocument } from '../document/schema.ts'
import type { Diagnostics, Path } from '../document/shape.ts'
import { hasNames } from '../match.ts'
import { isValidatingKind, type MatchConstraints, type ResourceRule } from '../types.ts'
import { compareGroupVersions, hasAll, listHidingRules, shareUnknownVersions } from './versions.ts'

/**
 * Refuses the rules that webhooks cannot give the meaning that they have in a
 * ValidatingAdmissionPolicy, because a review does not say in which versions a resource is served.
 */
export function addVersionErrors(
  { kind, spec: { matchConstraints } }: PolicyDocument,
  path: Path,
  errors: Diagnostics,
): void {
  const { matchPolicy, resourceRules, excludeResourceRules } = matchConstraints
  if (matchPolicy === 'Exact') return
  const refuse = (at: Path, reason: string) =>
    errors.add([...path, 'matchConstraints', ...at], `Invalid value: ${reason}`)
  for (const [index, excluded] of excludeResourceRules.entries()) {
    const dependsOnVersions = (rule: ResourceRule) =>
      !hasAll(excluded.apiVersions, rule.apiVersions) && shareUnknownVersions(rule, excluded)
    if (resourceRules.some(dependsOnVersions))
      refuse(['excludeResourceRules', index, 'apiVersions'], UNKNOWN_EXCLUSION)
  }
  const hiding = isValidatingKind(kind)
    ? listHidingRules(matchConstraints, hasNames)
    : listHidingRules(matchConstraints)
  for (const [index, rule] of resourceRules.entries()) {
    const reason = hiding.includes(rule) ? HIDING : explainOrder(rule, matchConstraints)
    if (reason !== undefined) refuse(['resourceRules', index], reason)
  }
}

const UNKNOWN_EXCLUSION =
  'this leaves out every version of a resource if the cluster serves it in one of these, which a webhook is not told. To leave out all versions, write apiVersions: ["*"]. To leave out only the requests in these versions, remove the rule, and test request.requestResource in a match condition'

const HIDING =
  'this rule has resourceNames, and another rule matches the same resource in other versions. A webhook cannot choose the version by the name, so give both rules the same apiGroups and apiVersions, or move this rule into a policy of its own'

/** An object in a third version is converted for the first rule, and a webhook's rules are sorted. */
function explainOrder(rule: ResourceRule, { resourceRules }: MatchConstraints): string | undefined {
  const isRival = (other: ResourceRule) =>
    ![...rule.apiVersions, ...other.apiVersions].includes('*') &&
    !(hasAll(rule.apiVersions, other.apiVersions) && hasAll(other.apiVersions, rule.apiVersions)) &&
    shareUnknownVersions(rule, other)
  if (hasNames(rule) && resourceRules.some(isRival)) return HIDING
  const earlier = resourceRules
    .slice(0, resourceRules.indexOf(rule))
    .findIndex(
      (other) => !hasNames(other) && compareGroupVersions(rule, other) < 0 && isRival(other),
    )
  return earlier < 0
    ? undefined
    : `resourceRules[${earlier}] matches the same resource in other versions, and an object in a third version is converted for this rule, although it comes later. Move this rule before that one`
}
