import { findController } from '../../admission/owner.ts'
import { applyPatch } from '../../admission/patch.ts'
import type { JsonPatchOperation } from '../../admission/types.ts'
import { findOldText } from '../../image/change.ts'
import { isPinned } from '../../image/pin.ts'
import type { JsonObject } from '../../json.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { findTags } from '../../policy/tags.ts'
import { applyPolicies } from '../apply-policies.ts'
import { ofAllWebhooks } from '../existing/unchanged.ts'
import type { EngineRun } from '../instance.ts'

/**
 * Puts back the digests that a Pod or Job has from its template, where a mutation has set the same
 * tag again. Each replica would otherwise follow the tag by itself. Anybody can write an owner and
 * a digest, so this holds only for an image that a pinning policy is going to verify.
 */
export async function keepTemplatePins(
  sent: RequestView,
  mutated: JsonObject,
  run: EngineRun,
): Promise<JsonObject> {
  const { request } = sent
  if (mutated === request.object || findController(request.object) === undefined) return mutated
  const view = createView({ ...request, object: mutated }, sent)
  const patches: JsonPatchOperation[] = []
  for (const prepared of await ofAllWebhooks(view.request, run)) {
    const lost = (prepared.policy.mutateDigest ? findTags(prepared, view) : []).flatMap(
      ({ image, pointer }) => {
        const pinned = findOldText(request.object, mutated, pointer) ?? ''
        return pinned.startsWith(`${image}@`) && isPinned(pinned) ? { pointer, pinned } : []
      },
    )
    if (lost.length === 0) continue
    const { policies, exemptions } = await applyPolicies([prepared], view, run)
    for (const { pointer, pinned } of policies.length > 0 ? lost : []) {
      if (!exemptions.get(prepared)?.namesImage(pinned))
        patches.push({ op: 'replace', path: pointer, value: pinned })
    }
  }
  return patches.length === 0 ? mutated : applyPatch(mutated, patches)
}
