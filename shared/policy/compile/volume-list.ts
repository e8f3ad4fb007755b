import { VOLUME_LIST } from '../../admission/workloads.ts'
import {
  IMAGE_VOLUMES,
  listsVolumesOfEveryKind,
  namesVolumeList,
  readsEveryList,
} from '../analysis/image-volumes.ts'
import { isDefaultDeny } from '../default-deny.ts'
import { Diagnostics } from '../document/shape.ts'
import type { CompiledPolicy } from '../types.ts'
import { compileExpressions } from './expressions.ts'
import { matchesPodSpecs } from './notes.ts'

/**
 * Gives an image policy the list `images.imageVolumes` if it asks for it, or is a default-deny policy.
 * No other policy gets it, because `required` and `verifyDigest` apply to every list: a policy that
 * verifies only containers would deny each volume.
 */
export async function addVolumeList(policy: CompiledPolicy): Promise<CompiledPolicy> {
  const name = chooseName(policy)
  if (name === undefined) return policy
  const spec = { images: [{ name, expression: IMAGE_VOLUMES }] }
  const [expression] = (await compileExpressions(spec, [], new Diagnostics())).values()
  if (expression === undefined) throw new TypeError('the list of image volumes does not compile')
  const isNamed = name === VOLUME_LIST && namesVolumeList(policy)
  return {
    ...policy,
    images: [...policy.images, { name, expression, isBuiltIn: true, ...(isNamed && { isNamed }) }],
  }
}

/** Undefined for a policy that needs no further list. */
function chooseName(policy: CompiledPolicy): string | undefined {
  const isTaken = policy.images.some(({ name }) => name === VOLUME_LIST)
  if (!isTaken && namesVolumeList(policy)) return VOLUME_LIST
  const hasAll = policy.images.some(({ expression }) => listsVolumesOfEveryKind(expression))
  if (hasAll || !matchesPodSpecs(policy)) return undefined
  // An extractor replaces the list of its name, but that must not open default deny.
  if (isDefaultDeny(policy)) return isTaken ? `built-in ${VOLUME_LIST}` : VOLUME_LIST
  return !isTaken && readsEveryList(policy) ? VOLUME_LIST : undefined
}
