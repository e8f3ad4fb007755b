import type { TraceStage } from '../trace.ts'

export const STAGE_LABELS: Readonly<Record<TraceStage, string>> = {
  request: 'Request',
  'mutating-plugin': 'Mutating plugins',
  'mutating-policy': 'Mutating policies',
  'mutating-webhook': 'Mutating webhooks',
  'object-validation': 'Object validation',
  'validating-plugin': 'Validating plugins',
  'validating-policy': 'Validating policies',
  'validating-webhook': 'Validating webhooks',
  quota: 'Resource quota',
  storage: 'Storage',
}
