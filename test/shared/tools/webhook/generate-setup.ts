import { expect } from 'vitest'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { GeneratedWebhooks, Webhook, WebhookOptions } from '#shared/tools/webhook/types.ts'
import { compiled, POD_RULE, type PolicyText, withoutOurs } from './policies.ts'

export const OPTIONS: WebhookOptions = {
  target: { kind: 'url', base: 'https://admission.example.com/v1/prod/token' },
}
export const CONDITION = { name: 'yes', expression: 'true' }

export async function generate(
  documents: readonly PolicyText[],
  options: Partial<WebhookOptions> = {},
): Promise<GeneratedWebhooks> {
  return generateWebhooks(await compiled(...documents), { ...OPTIONS, ...options })
}

export async function generated(
  documents: readonly PolicyText[],
  options: Partial<WebhookOptions> = {},
): Promise<{ mutating: Webhook[]; validating: Webhook[]; notes: readonly { message: string }[] }> {
  const { mutating, validating, errors, notes } = await generate(documents, options)
  expect(errors).toEqual([])
  return {
    mutating: withoutOurs(mutating).webhooks,
    validating: withoutOurs(validating).webhooks,
    notes,
  }
}

export const constraint = (changes: object, rule: object = {}) => ({
  resourceRules: [{ ...POD_RULE, ...rule }],
  ...changes,
})
export const widgets = (changes: object = {}) => ({
  matchConstraints: {
    resourceRules: [
      { ...POD_RULE, apiGroups: ['example.com'], resources: ['widgets'], ...changes },
    ],
  },
})
