import { describe, expect, test } from 'vitest'
import type { Phase } from '#shared/admission/response.ts'
import type { JsonValue } from '#shared/json.ts'
import { readAcceptedResponse } from '#shared/tools/apiserver/webhooks/accepted.ts'

const UID = '6e2b3f0a-0c7e-4a0f-8a5e-1f5f6b6f7a10'
const read = (review: JsonValue, phase: Phase) =>
  readAcceptedResponse(JSON.stringify(review), UID, phase)

describe('readAcceptedResponse', () => {
  const good = { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview' }
  const answer = (response: { [key: string]: JsonValue }): JsonValue => ({
    ...good,
    response: { uid: UID, allowed: true, ...response },
  })

  test.each<{ name: string; review: JsonValue; phase?: Phase; message: string }>([
    { name: 'no response', review: { ...good }, message: 'webhook response was absent' },
    {
      name: 'a null response',
      review: { ...good, response: null },
      message: 'webhook response was absent',
    },
    { name: 'not even an object', review: 'ok', message: 'cannot unmarshal string' },
    {
      name: 'another uid',
      review: answer({ uid: 'x' }),
      message: `expected response.uid="${UID}", got "x"`,
    },
    {
      name: 'no uid',
      review: { ...good, response: { allowed: true } },
      message: `expected response.uid="${UID}", got ""`,
    },
    {
      name: 'no apiVersion and kind',
      review: { response: { uid: UID } },
      message:
        'expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got /, Kind=',
    },
    {
      name: 'v1beta1',
      review: { ...good, apiVersion: 'admission.k8s.io/v1beta1', response: { uid: UID } },
      message: 'unknown conversion',
    },
    {
      name: 'a patch without type',
      review: answer({ patch: 'W10=' }),
      message: 'webhook returned response.patch but not response.patchType',
    },
    {
      name: 'a type without patch',
      review: answer({ patchType: 'JSONPatch' }),
      message: 'webhook returned response.patchType but not response.patch',
    },
    {
      name: 'a type with an empty patch',
      review: answer({ patch: '', patchType: 'JSONPatch' }),
      message: 'webhook returned response.patchType but not response.patch',
    },
    {
      name: 'an empty type',
      review: answer({ patch: 'W10=', patchType: '' }),
      message: 'webhook returned invalid response.patchType of ""',
    },
    {
      name: 'another type',
      review: answer({ patch: btoa('[{}]'), patchType: 'StrategicMerge' }),
      message: 'unsupported patch type "StrategicMerge"',
    },
    {
      name: 'a patch that is not base64',
      review: answer({ patch: '{}', patchType: 'JSONPatch' }),
      message: 'illegal base64 data',
    },
    {
      name: 'a patch of a validating webhook',
      review: answer({ patch: 'W10=', patchType: 'JSONPatch' }),
      phase: 'validate',
      message: 'validating webhook may not return response.patch',
    },
    {
      name: 'a type of a validating webhook',
      review: answer({ patchType: 'JSONPatch' }),
      phase: 'validate',
      message: 'validating webhook may not return response.patchType',
    },
  ])('refuses $name', ({ review, phase = 'mutate', message }) => {
    expect(() => read(review, phase)).toThrow(message)
  })

  test.each([
    { name: 'cut JSON', patch: '[{' },
    { name: 'not UTF-8', patch: '\u00ff\u00fe' },
    { name: 'an object', patch: '{}' },
    { name: 'a list of strings', patch: '["a"]' },
  ])('a patch that is $name cannot be decoded', ({ patch }) => {
    const review = answer({ patch: btoa(patch), patchType: 'JSONPatch' })
    expect(() => read(review, 'mutate')).toThrow('received undecodable patch')
  })

  test('an empty list is a good patch that changes nothing', () => {
    const review = answer({ patch: btoa('[]'), patchType: 'JSONPatch' })
    expect(read(review, 'mutate').patch).toEqual([])
  })

  test('anything but true is not allowed', () => {
    expect(read(answer({ allowed: null }), 'validate').allowed).toBe(false)
    expect(() => read(answer({ allowed: 'true' }), 'validate')).toThrow('cannot unmarshal string')
  })
})
