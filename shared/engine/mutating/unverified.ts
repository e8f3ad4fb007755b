import type { AdmissionRequest } from '../../admission/types.ts'
import { CONTAINER_LISTS, podSpecPath } from '../../image/extract.ts'
import { objectsAt, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { MAX_IMAGES } from '../../limits/review.ts'
import { matchesImage } from '../../policy/images.ts'
import { createView } from '../../policy/request-view.ts'
import type { EngineRun } from '../instance.ts'

/**
 * Says so if the mutated object has an image under a name that its image policy does not match,
 * and no other policy takes over. Such a rewrite ends the verification and denies nothing.
 */
export async function describeUnverified(
  request: AdmissionRequest,
  mutated: JsonObject,
  { call: { stale: _, ...call }, instance }: Pick<EngineRun, 'call' | 'instance'>,
): Promise<string | undefined> {
  const sent = listImages(request, request.object)
  const rewrites = [...listImages(request, mutated)]
    .map(([container, to]) => ({ from: sent.get(container) ?? to, to }))
    .filter(({ from, to }) => from !== to)
  if (rewrites.length === 0) return undefined
  const view = createView({ ...request, object: mutated })
  const selected = await Promise.all(
    (['ivpol', 'nivpol'] as const).map((scope) =>
      instance.select(view.request, { ...call, scope, policies: [] }),
    ),
  )
  const listMatching = (image: string) =>
    selected.flat().filter((prepared) => {
      const match = matchesImage(prepared, view, image)
      // The image policy reports its own error.
      return match.status === 'error' || match.matched
    })
  for (const { from, to } of rewrites.slice(0, MAX_IMAGES)) {
    const [before, after] = [listMatching(from), listMatching(to)]
    const lost = before.flatMap((each) => (after.includes(each) ? [] : each.policy.name))
    const glob = to.replace(/\/[^/]*$/, '/*')
    if (lost.length > 0 && after.every((each) => before.includes(each)))
      return `a rewritten image is not verified by ${lost.join(', ')}; add a glob such as ${glob} to matchImageReferences`
  }
  return undefined
}

/** By the name of the container, since a mutation may insert others. */
function listImages(request: AdmissionRequest, object: JsonObject | null): Map<string, string> {
  const path = podSpecPath(request)
  const containers = path ? CONTAINER_LISTS.flatMap((list) => objectsAt(object, ...path, list)) : []
  return new Map(containers.map((each) => [stringAt(each, 'name'), stringAt(each, 'image')]))
}
