import { expect } from 'vitest'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { generateCompanionPolicies } from '#shared/tools/webhook/companion/generate.ts'
import type { CompanionPolicy } from '#shared/tools/webhook/companion/objects.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { type Asked, policyStep } from './api-server.ts'
import { compiled, type PolicyText } from './policies.ts'

export const OPTIONS: WebhookOptions = {
  target: { kind: 'url', base: 'https://admission.example.com/v1/prod/token' },
  namespaceSelector: {
    matchExpressions: [
      { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system'] },
    ],
  },
}
export const IGNORE = { failurePolicy: 'Ignore' }
export async function companion(
  documents: readonly PolicyText[],
  options: Partial<WebhookOptions> = {},
) {
  const all = { ...OPTIONS, ...options }
  const { mutating } = await generateWebhooks(await compiled(...documents), all)
  return { mutating, ...(await generateCompanionPolicies(mutating, all)) }
}

export async function policyNamed(
  documents: readonly PolicyText[],
  start: string,
  options: Partial<WebhookOptions> = {},
): Promise<CompanionPolicy> {
  const { objects, errors } = await companion(documents, options)
  expect(errors).toEqual([])
  const found = objects.find(
    ({ kind, metadata }) => kind === 'ValidatingAdmissionPolicy' && metadata.name.startsWith(start),
  )
  // The kind was asked for above.
  return found as CompanionPolicy
}

export interface Request {
  object?: object
  oldObject?: object
  username?: string
  groups?: string[]
  kind?: string
  group?: string
}

/** Whether the API server would find the object right: conditions first, then validations. */
export function allows(policy: CompanionPolicy, request: Request): boolean | 'skipped' {
  const { object, oldObject, username = 'jane', groups, kind = 'Pod', group = '' } = request
  const resource = `${kind.toLowerCase()}s`
  const asked: Asked = { ...POD, group, resource, operation: oldObject ? 'UPDATE' : 'CREATE' }
  const { outcome, expressions = [] } = policyStep(policy, asked, {
    object: { ...object },
    oldObject: oldObject ? { ...oldObject } : null,
    user: { username, ...(groups && { groups }) },
  })
  expect(expressions).not.toEqual([])
  expect(expressions.filter(({ error }) => error)).toEqual([])
  return outcome === 'skipped' ? outcome : outcome === 'passed'
}

export const pod = (annotations?: Record<string, string>) => ({
  metadata: { name: 'p', ...(annotations && { annotations }) },
})
export const SEAL = `v1.a1.e30.${'x'.repeat(43)}`
export const BOTH = { [SEAL_ANNOTATION]: SEAL, [OUTCOMES_ANNOTATION]: '{}' }

export const POD: Asked = {
  group: '',
  version: 'v1',
  resource: 'pods',
  kind: 'Pod',
  subResource: '',
  operation: 'UPDATE',
  namespace: 'team-a',
  labels: {},
  user: 'jane',
}
