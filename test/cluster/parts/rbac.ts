import { randomUUID } from 'node:crypto'
import { vi } from 'vitest'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { toPlural } from '#shared/tools/plural.ts'
import type { Api } from './api.ts'

export const RBAC = '/apis/rbac.authorization.k8s.io/v1'

/** Waits until all roles and bindings that were written so far are in force. The authorizer learns of each kind in the order of writing. */
export async function waitForRbac(api: Api): Promise<void> {
  const name = `marker-${randomUUID()}`
  const rules = [{ apiGroups: ['example.com'], resources: [name], verbs: ['get'] }]
  await api('POST', `${RBAC}/clusterroles`, { metadata: { name }, rules })
  await api('POST', `${RBAC}/clusterrolebindings`, {
    metadata: { name },
    roleRef: { kind: 'ClusterRole', name },
    subjects: [{ kind: 'User', name }],
  })
  const resourceAttributes = { group: 'example.com', resource: name, verb: 'get' }
  const review = { spec: { user: name, resourceAttributes } }
  const ask = () => api('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', review)
  await vi.waitUntil(async () => JSON.parse(await ask()).status.allowed, 60_000)
}

/** Creates the break-glass policies, as `clusters add` does. */
export async function guardBreakGlass(api: Api): Promise<void> {
  for (const object of createBreakGlassPolicies())
    await api('POST', `/apis/${object.apiVersion}/${toPlural(object.kind)}`, object)
}
