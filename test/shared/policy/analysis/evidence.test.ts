import { expect, test } from 'vitest'
import { findCalls } from '#shared/policy/analysis/evidence.ts'
import { compiledPolicy, PEM } from '../documents.ts'

const cosign = { key: { data: PEM }, ctlog: { insecureIgnoreTlog: true } }

test.each([
  { expression: 'true', calls: [] },
  {
    expression: 'verifyImageSignatures("i", [attestors.a, attestors["c"]]) > 0',
    calls: ['a', 'c'],
  },
  { expression: 'verifyImageSignatures("i", variables.again) > 0', calls: ['b'] },
  {
    expression: '[attestors.a, attestors.b].exists(x, verifyImageSignatures("i", [x]) > 0)',
    calls: ['a', 'b'],
  },
  {
    expression: 'verifyImageSignatures("i", [attestors[object.metadata.name]]) > 0',
    calls: ['a', 'b', 'c'],
  },
  { expression: 'verifyAttestationSignatures("i", "sbom", [attestors.a]) > 0', calls: ['a sbom'] },
  {
    expression:
      'verifyImageSignatures("i", [attestors.a]) + verifyAttestationSignatures("i", attestations.scan, [attestors.b]) > 1',
    calls: ['a', 'b scan'],
  },
  {
    expression: 'verifyAttestationSignatures("i", object.metadata.name, [attestors.a]) > 0',
    calls: ['a scan', 'a sbom'],
  },
])('$expression may ask for $calls', async ({ expression, calls }) => {
  const policy = await compiledPolicy({
    attestors: ['a', 'b', 'c'].map((name) => ({ name, cosign })),
    attestations: [
      { name: 'scan', intoto: { type: 'vuln' } },
      { name: 'sbom', intoto: { type: 'spdx' } },
    ],
    variables: [
      { name: 'some', expression: '[attestors.b]' },
      { name: 'again', expression: 'variables.some' },
    ],
    validations: [{ expression }],
  })
  const named = findCalls(policy).map(({ attestor, attestation }) =>
    `${attestor} ${attestation?.name ?? ''}`.trim(),
  )
  expect(named).toEqual(calls)
})
