import { describe, expect, test } from 'vitest'
import { load, policyDocument, said } from '../../documents.ts'

describe('metadata that is wrong', () => {
  test.each([
    { metadata: undefined, path: 'metadata', message: 'Required value' },
    { metadata: {}, path: 'metadata.name', message: 'Required value' },
    {
      metadata: { name: 'A' },
      path: 'metadata.name',
      message: 'Invalid value: "A": must be a DNS-1123 subdomain',
    },
    {
      metadata: { name: 'a', label: {} },
      path: 'metadata.label',
      message: 'unknown field "label"; did you mean "labels"?',
    },
    {
      metadata: { name: 'a', labels: { b: 1 } },
      path: 'metadata.labels.b',
      message: 'Invalid value: "integer": must be of type string',
    },
  ])('$path: $message', async ({ metadata, path, message }) => {
    const { errors } = await load([{ ...policyDocument(), metadata }])
    expect(said(errors)).toEqual([{ code: 'POLICY_INVALID', path, message }])
  })

  test("kustomize's namespace on a cluster-wide policy is dropped", async () => {
    const document = { ...policyDocument(), metadata: { name: 'a', namespace: 'kyverno' } }
    const { policies, errors, warnings } = await load([document])
    expect([errors, policies[0]?.name, policies[0]?.namespace]).toEqual([[], 'a', undefined])
    expect(said(warnings)).toMatchObject([{ path: 'metadata.namespace' }])
  })

  test('what the API server adds is let through', async () => {
    const metadata = {
      name: 'a',
      uid: 'u',
      resourceVersion: '1',
      generation: 2,
      creationTimestamp: '2026-01-01T00:00:00Z',
      managedFields: [{}],
    }
    const { errors } = await load([{ ...policyDocument(), metadata, status: { autogen: {} } }])
    expect(errors).toEqual([])
  })
})
