import { POD_TYPE } from '../../admission/pod-type.ts'
import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import type { Host } from '../../cel/types.ts'
import { evaluate } from '../evaluate.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../prepare.ts'
import { createView } from '../request-view.ts'
import type { CompiledPolicy } from '../types.ts'

/** The objects for which a policy is proved to pass whenever it matches none of their images. */
export type PassesWithoutImages = 'any object' | 'with containers' | 'unproved'

/**
 * Proves that an image policy passes, and adds no audit annotation, if it matches no image. The
 * policy is run with empty lists of images. If it reads nothing else in that run, every request
 * with such lists gives the same result.
 */
export async function proveWithoutImages(policy: CompiledPolicy): Promise<PassesWithoutImages> {
  const prepared = preparePolicy(policy, await loadRuntime(policy))
  const own = policy.images.map(({ name }) => name)
  if (!passesWithEmpty(prepared, [...CONTAINER_LISTS, ...own])) return 'unproved'
  const ofAnyObject = policy.images.filter(({ isBuiltIn }) => !isBuiltIn).map(({ name }) => name)
  return passesWithEmpty(prepared, ofAnyObject) ? 'any object' : 'with containers'
}

function passesWithEmpty(prepared: PreparedPolicy, lists: readonly string[]): boolean {
  let readsMore = false
  const read = () => {
    readsMore = true
    return null
  }
  const host: Host = () => ({ kind: 'value', value: read() })
  const pod = { object: { spec: { containers: [] } }, oldObject: null, options: null }
  const view = createView({ uid: '', operation: 'CREATE', userInfo: {}, ...POD_TYPE, ...pod })
  const others = [...Object.keys(view.activation), 'attestors', 'attestations', 'exceptions']
  const activation = {
    ...Object.fromEntries(others.map((name) => [name, read])),
    images: Object.fromEntries(lists.map((name) => [name, []])),
  }
  const result = evaluate({ ...prepared, extractors: [] }, { ...view, activation }, host)
  return !readsMore && result.status === 'pass' && Object.keys(result.auditAnnotations).length === 0
}
