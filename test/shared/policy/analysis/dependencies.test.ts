import { expect, test } from 'vitest'
import { keyAttestor, load, policyDocument } from '../documents.ts'

test.each([
  `[1].map(attestors, string(verifyImageSignatures('a', [.attestors.release])))[0]`,
  '[1].map(variables, string(.variables.count))[0]',
])(
  'a loop variable does not hide that an attestor depends on attestors: %s',
  async (expression) => {
    const document = policyDocument({
      variables: [{ name: 'count', expression: `verifyImageSignatures('a', [attestors.release])` }],
      attestors: [keyAttestor('release'), keyAttestor('other', { expression })],
    })
    const { errors } = await load([document])
    expect(errors).toMatchObject([
      { code: 'POLICY_UNSUPPORTED', path: 'spec.attestors[1].cosign.key.expression' },
    ])
  },
)
