import { expect } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor } from '#test/fakes/world.ts'
import { listed, load, POD_RULE } from '#test/shared/policy/documents.ts'

export async function engineOf(
  documents: readonly object[],
  onMissing: 'deny' | 'verify' = 'deny',
) {
  const { policies, errors } = await load(documents, { exceptions: ANY_REACH })
  expect(listed(errors)).toEqual([])
  const live = () => Promise.reject(new Error('no registry is asked'))
  // `onMissing: deny` would refuse every object here, if it concerned these policies.
  return createEngine({
    policies,
    live,
    outcomes: { onMissing, lifetimeMs: 1 },
    now: () => 0,
  })
}

export async function validate(
  documents: readonly object[],
  changes: Partial<AdmissionRequest> = {},
  call: Partial<EngineCall> = {},
  onMissing?: 'deny' | 'verify',
) {
  const engine = await engineOf(documents, onMissing)
  return engine.validate(sampleRequest(changes), callFor({ scope: 'vpol', ...call }))
}

export const checks = (...expressions: string[]) => ({
  validations: expressions.map((expression) => ({ expression })),
})
export const when = (...expressions: string[]) => ({
  matchConditions: expressions.map((expression, index) => ({ name: `c${index}`, expression })),
})
export const matching = (rule: object, more: object = {}) => ({
  matchConstraints: { resourceRules: [{ ...POD_RULE, ...rule }], ...more },
})
export const BROKEN = 'object.missing == 1'
export const FAILED = 'Policy rule failed: CEL expression validation failed at index 0'
export const ERROR = 'Policy rule error:'
