import { outsideNeeds } from '../../../../policy/outside.ts'
import { everyExpression } from '../../../../policy/prepare.ts'
import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import { mayReadImageNames } from '../../../name-rules.ts'
import type { SharedPlan } from '../plans.ts'
import type { PodFinding } from '../report.ts'

// A Pod does not record which image its creator has asked for. So if a policy that may have
// rewritten the image is edited or removed, nothing tells which image the next Pod gets.

/** Returns the function that gives a what-if's findings about images that no template has. */
export function createLostRewriteFinder({ plan, current }: SharedPlan['mutations']) {
  const proposed = new Set(plan.variants.map(identify))
  const lost = (current?.isAuditOnly ? [] : (current?.variants ?? [])).filter(
    (each) => !each.autogen && !proposed.has(identify(each)) && mayRewriteImages(each),
  )
  return (all: readonly string[], namespace: string): PodFinding[] =>
    lost.flatMap((policy) => {
      const images = [...new Set(all)].filter((image) => mayHaveWritten(policy, image))
      if (images.length === 0 || (policy.namespace ?? namespace) !== namespace) return []
      return {
        type: 'unknown',
        policy: policyKey(policy),
        policyKind: policy.kind,
        message: `this policy is edited or removed, and may have rewritten ${images.join(', ')}, which no template has. Run \`countersign simulate\` on a Pod with the image that the operator or injector asks for`,
        images: images.map((image) => ({ image })),
        reasons: [],
        isNew: true,
      }
    })
}

function identify(policy: CompiledPolicy): string {
  return `${policyKey(policy)} ${policy.hash}`
}

function mayRewriteImages({ mutations = [], variables }: CompiledPolicy): boolean {
  return [...mutations, ...variables].some(({ expression }) => mayReadImageNames(expression.source))
}

/** A policy spells out the registry that it writes, unless it looks that up. */
function mayHaveWritten(policy: CompiledPolicy, image: string): boolean {
  const [host = ''] = image.split('/')
  return (
    outsideNeeds(policy).some(({ of }) => of !== 'selection') ||
    everyExpression(policy).some(({ source }) => source.includes(host))
  )
}
