import { REQUESTED_POD_TYPE } from '../../../../admission/pod-type.ts'
import type { JsonObject } from '../../../../json.ts'

/**
 * Returns the admission request that an API server sends for a dry run of this Pod, without its
 * uid.
 */
export function createDryRunRequest<Pod>(
  object: Pod,
  { name, namespace }: { name: string; namespace: string },
  userInfo: JsonObject = { username: name, groups: ['system:authenticated'] },
) {
  return {
    ...REQUESTED_POD_TYPE,
    name,
    namespace,
    operation: 'CREATE',
    userInfo,
    object,
    oldObject: null,
    dryRun: true,
    options: { kind: 'CreateOptions', apiVersion: 'meta.k8s.io/v1', dryRun: ['All'] },
  }
}

/** Returns the AdmissionReview that an API server sends for a dry run of this Pod. */
export function createDryRunReview(
  object: Readonly<Record<string, unknown>>,
  name = 'countersign-doctor',
  namespace = 'default',
): { uid: string; body: string } {
  const uid = crypto.randomUUID()
  const request = { uid, ...createDryRunRequest(object, { name, namespace }) }
  const body = { kind: 'AdmissionReview', apiVersion: 'admission.k8s.io/v1', request }
  return { uid, body: JSON.stringify(body) }
}
