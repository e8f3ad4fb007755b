import { expect } from 'vitest'
import { SAFE_NAMESPACES } from '#shared/tools/webhook/selectors.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import type { Asked } from './api-server.ts'
import { constraint, generate } from './generate-setup.ts'
import type { PolicyText } from './policies.ts'

export const NETWORKING = 'networking.k8s.io'

export function about(group: string, resource: string, more: PolicyText = {}): PolicyText {
  const matchConstraints = constraint({}, { apiGroups: [group], resources: [resource] })
  return { isValidating: true, ...more, spec: { matchConstraints, ...more.spec } }
}

export async function getWebhooks(...policies: PolicyText[]): Promise<Webhook[]> {
  const { configurations, errors } = await generate(policies, {
    namespaceSelector: SAFE_NAMESPACES,
  })
  expect(errors).toEqual([])
  return configurations.flatMap(({ webhooks }) => webhooks)
}

export const ADDRESS: Asked = {
  group: NETWORKING,
  version: 'v1',
  resource: 'ipaddresses',
  kind: 'IPAddress',
  subResource: '',
  operation: 'CREATE',
  namespace: '',
  labels: {},
  user: 'system:apiserver',
  groups: ['system:masters'],
}

export const ALL = about('*', '*')
