import type { JsonObject } from '../../../../json.ts'
import type { PodFinding } from '../report.ts'
import type { AuditRun } from '../run.ts'
import { listAddedDigests, type PodOrigin } from './forms.ts'
import { dependsOnPins } from './pinner.ts'
import { validatesImageNames } from './validating.ts'

/** The forms of a new Pod that the functions are asked about. */
export interface AskedForms {
  object: JsonObject
  /** The images of `object` whose digests its creator does not send. */
  addedDigests?: readonly string[] | undefined
  /** The forms that the policies in force may give the Pod. It is set only if a policy may deny it. */
  inForce?: readonly JsonObject[]
}

/**
 * Returns the function that pins a new Pod for a check. A check calls each webhook by itself, so no
 * policy would see the digests that another one adds.
 */
export function createCheckPinner({ shared, findForms }: AuditRun) {
  const isNeeded = validatesImageNames(shared) || dependsOnPins(shared.plan)
  return async (
    object: JsonObject,
    findings: readonly PodFinding[],
    origin: PodOrigin,
  ): Promise<AskedForms> => {
    const isExcluded = findings.some(
      ({ type, isBreakGlass }) => type === 'not-covered' && !isBreakGlass,
    )
    if (!isNeeded || isExcluded) return { object }
    const { written, pinned, listInForce } = await findForms(object, origin)
    // If an image could not be verified here, the functions have to resolve its tag themselves.
    const isOpen = findings.some(
      ({ type, policyKind }) => !policyKind && (type === 'unknown' || type === 'cannot-restart'),
    )
    const asked = isOpen
      ? { object }
      : { object: pinned, addedDigests: listAddedDigests(written, pinned) }
    const mayBeDenied = findings.some(({ type }) => type !== 'skip')
    return mayBeDenied ? { ...asked, inForce: await listInForce() } : asked
  }
}
