import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { describePinnedKeys } from '#shared/deployment/key-hashes.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const cloud = [{ key: 'release', version: '1', spki: 'a', algorithms: [] }]
const pinned = { fetchedAt: '', keys: [], cloud }

test.each([
  ['pinned keys are reported as hashes', { pinned }, expect.stringMatching(/^\w{6}\.\w{10}$/)],
  ['nothing is reported without them', {}, undefined],
  ['nor if none was found to pin', { pinned: { ...pinned, cloud: [] } }, undefined],
  ['nor if the service verifies in their place', { pinned, verifyRemotely: true }, undefined],
])('%s', async (_, kms, expected) => {
  const { config } = await deploymentOf([policyDocument()])
  expect(describePinnedKeys({ ...config, kms: { ...config.kms, ...kms } }, nodeHash)).toEqual(
    expected,
  )
})
