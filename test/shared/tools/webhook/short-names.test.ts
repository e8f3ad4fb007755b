import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { type PolicyText, policyDocument } from './policies.ts'
import { documents, isKnown, name } from './short-names-fixtures.ts'

describe('a short name stays unknown', () => {
  test('unless its policies are there', async () => {
    expect(await isKnown(documents)).toBe(true)
  })

  test.each<[string, PolicyText[], object?]>([
    ['if the cluster is not granted them', documents, { policies: ['p-0'] }],
  ])('%s', async (_, others, cluster) => {
    expect(await isKnown(others, name, cluster)).toBe(false)
  })

  test('if it is the hash of no policies, which would select all', async () => {
    const hash = Buffer.from(nodeHash.sha256(Buffer.from('[[],null]'))).toString('hex')
    for (const places of ['', '000-000', '006-006'])
      expect(
        await isKnown(documents, `${hash.slice(0, 16)}.p${places}.short.countersign.dev`),
      ).toBe(false)
  })

  test('and no policy can have it as its name', async () => {
    const { errors } = await loadPolicies([
      { name: 'a.yaml', text: JSON.stringify(policyDocument({ name })) },
    ])
    expect(errors).toMatchObject([
      { message: expect.stringContaining('reserved for the short names') },
    ])
  })
})
