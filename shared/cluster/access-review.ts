import { fieldAt } from '../json/fields.ts'
import type { KubeClient } from './kube-client.ts'

/** The `resourceAttributes` of an access review. */
export interface Right {
  verb: string
  resource: string
  group?: string
  namespace?: string | undefined
  name?: string | undefined
}

/** Whether the client's login has this right. Every user may ask, so it throws if the login fails. */
export async function hasRight(client: KubeClient, resourceAttributes: Right): Promise<boolean> {
  const apiVersion = 'authorization.k8s.io/v1'
  const { body } = await client.create(
    { apiVersion, resource: 'selfsubjectaccessreviews', namespace: '' },
    { apiVersion, kind: 'SelfSubjectAccessReview', spec: { resourceAttributes } },
  )
  return fieldAt(body, 'status', 'allowed') === true
}
