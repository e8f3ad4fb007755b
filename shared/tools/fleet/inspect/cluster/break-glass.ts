import type { ClusterConfig } from '../../../../deployment/config.ts'
import { getName } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { Manifest } from '../../rbac/account.ts'
import { describeManifest } from '../../rbac/apply.ts'
import { createBreakGlassPolicy } from '../../rbac/break-glass.ts'
import { note, type Problem } from '../problems.ts'
import { hasSameSpec } from './digest-map.ts'
import { getKind } from './objects.ts'

// Finds the policy that guards the break-glass label among a cluster's admission objects.

export const UNGUARDED = 'whoever may create or label a namespace can turn the checks off in it'

function findStored(all: readonly JsonObject[], { kind, metadata }: Manifest) {
  return all.find((each) => getKind(each) === kind && getName(each) === metadata.name)
}

/** Lists those of the two objects that the cluster has, in the order in which they are deleted. */
export function listBreakGlassPolicy(all: readonly JsonObject[]): Manifest[] {
  return createBreakGlassPolicy()
    .filter((wanted) => findStored(all, wanted) !== undefined)
    .reverse()
}

/** Without the safe selectors, the label turns no webhook off. */
export function noteBreakGlassPolicy(
  all: readonly JsonObject[],
  { name, webhooks }: Pick<ClusterConfig, 'name' | 'webhooks'>,
): Problem[] {
  if (webhooks?.safeSelectors === false) return []
  const faults = createBreakGlassPolicy().flatMap((wanted) => {
    const stored = findStored(all, wanted)
    if (stored !== undefined && hasSameSpec(stored, wanted)) return []
    return `${describeManifest(wanted)} ${stored === undefined ? 'is missing' : 'was changed'}`
  })
  if (faults.length === 0) return []
  return [
    note(
      'break-glass-unguarded',
      `${faults.join(', and ')}: without that policy, ${UNGUARDED}`,
      `run \`countersign clusters add ${name}\` as an administrator`,
    ),
  ]
}
