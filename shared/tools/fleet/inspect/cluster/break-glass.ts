import type { ClusterConfig } from '../../../../deployment/config.ts'
import { getName } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { BREAK_GLASS_POLICY } from '../../../webhook/selectors.ts'
import type { Manifest } from '../../rbac/account.ts'
import { describeManifest } from '../../rbac/apply.ts'
import { createBreakGlassPolicies } from '../../rbac/break-glass.ts'
import { note, type Problem } from '../problems.ts'
import { hasSameSpec } from './digest-map.ts'
import { getKind } from './objects.ts'

// Finds the policies that guard and record break-glass among a cluster's admission objects.

/** Says what follows if a cluster lacks the break-glass policy of this name. */
export function describeLack(name: string): string {
  return name === BREAK_GLASS_POLICY
    ? 'whoever may create or label a namespace can turn the checks off in it'
    : 'the audit log misses break-glass'
}

function findStored(all: readonly JsonObject[], { kind, metadata }: Manifest) {
  return all.find((each) => getKind(each) === kind && getName(each) === metadata.name)
}

/** Lists those of their objects that the cluster has, in the order in which they are deleted. */
export function listBreakGlassPolicies(all: readonly JsonObject[]): Manifest[] {
  return createBreakGlassPolicies()
    .filter((wanted) => findStored(all, wanted) !== undefined)
    .reverse()
}

/** Without the safe selectors, the label turns no webhook off. */
export function noteBreakGlassPolicies(
  all: readonly JsonObject[],
  { name, webhooks }: Pick<ClusterConfig, 'name' | 'webhooks'>,
): Problem[] {
  if (webhooks?.safeSelectors === false) return []
  const faults = createBreakGlassPolicies().flatMap((wanted) => {
    const stored = findStored(all, wanted)
    if (stored !== undefined && hasSameSpec(stored, wanted)) return []
    const text = `${describeManifest(wanted)} ${stored === undefined ? 'is missing' : 'was changed'}`
    return { text, policy: wanted.metadata.name }
  })
  // One command repairs them all, so the note names only the first policy, which matters most.
  const policy = faults[0]?.policy
  if (policy === undefined) return []
  const texts = faults.filter((each) => each.policy === policy).map(({ text }) => text)
  return [
    note(
      'break-glass-unguarded',
      `${texts.join(', and ')}: without that policy, ${describeLack(policy)}`,
      `run \`countersign clusters add ${name}\` as an administrator`,
    ),
  ]
}
