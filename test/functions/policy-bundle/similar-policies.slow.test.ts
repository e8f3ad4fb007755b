import { createHash } from 'node:crypto'
import { beforeAll, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { canonicalJson, type JsonValue } from '#shared/json.ts'
import { MAX_POLICY_BUNDLE_POLICIES } from '#shared/limits/policy-bundle.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { load, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { configWith, ISSUED, NOW, newKey } from './setup.ts'

let vendors: readonly CompiledPolicy[]
beforeAll(async () => {
  vendors = (await loadPolicies(renderVendorPolicies(4), STAND_IN_SETTINGS)).policies
})

async function createBundle(count: number) {
  const source = { url: 'https://policies.example.com/prod.json' }
  const plain = configWith(source, newKey())
  const roots = [
    { mirror: PUBLIC_GOOD, text: STAND_IN_SETTINGS.trustedRoot!(undefined)!, rootHashes: [] },
  ]
  const config = { ...plain, policyBundle: { ...plain.policyBundle!, roots } }
  const policies = Array.from({ length: count }, (_, at) => ({
    ...vendors[at % 4]!,
    name: `v${at}`,
  }))
  const deployment = await createDeployment(config, policies)
  return { deployment, payload: createPayload(deployment, { sequence: 1, issuedAt: ISSUED }) }
}

test('the bundle of similar policies shares their members, and is indexed', async () => {
  const { deployment, payload } = await createBundle(4)
  expect(fromUtf8(payload)).toContain('"like":')
  const accepted = await acceptPayload(payload, deployment.config, undefined, NOW)
  expect(accepted?.deployment.hash).toBe(deployment.hash)
  expect(accepted?.deployment.index?.groups.map(({ members }) => members.length)).toEqual([4])
})

test('a stored bundle loads whose variants name neither themselves nor their policy', async () => {
  const matchConstraints = { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] }
  const { policies } = await load([policyDocument({ matchConstraints })])
  const { deployment, payload } = await createBundle(1)
  const packed = policies.map(({ name, ...rest }) => (rest.autogen ? rest : { name, ...rest }))
  const stored = JSON.stringify({ ...JSON.parse(fromUtf8(payload)), policies: packed })
  const accepted = await acceptPayload(utf8(stored), deployment.config, undefined, NOW)
  expect(policies).toHaveLength(3)
  expect(accepted?.deployment.policies).toEqual(policies)
})

test('more policies than a function can check in time make no bundle', async () => {
  await expect(createBundle(MAX_POLICY_BUNDLE_POLICIES + 1)).rejects.toThrow(
    '1501 policies are too many for a policy bundle',
  )
})

test.each([
  ['is like itself', { like: 1 }],
  ['is like a later one', { like: 2 }],
  ['is like none', { like: -1 }],
  ['has a text as the position of the other', { like: '0' }],
  ['has a glob that is none', { matchImageReferences: [{ glob: 'registry.test/[' }] }],
  ['has an expression that cannot run', { variables: [{ name: 'a', expression: {} }] }],
])('a bundle is refused in which a policy %s', async (_, change) => {
  const { deployment, payload } = await createBundle(4)
  const value = JSON.parse(fromUtf8(payload))
  Object.assign(value.policies[1], change)
  const accepted = acceptPayload(utf8(JSON.stringify(value)), deployment.config, undefined, NOW)
  await expect(accepted).rejects.toMatchObject({ code: 'POLICY_BUNDLE_REFUSED' })
})

test.each([0, 1, 8])('the hash of %d policies is that of their canonical JSON', async (count) => {
  const { hash, ...content } = (await createBundle(count)).deployment
  const text = canonicalJson(content as unknown as JsonValue)
  expect(hash).toBe(createHash('sha256').update(text).digest('hex'))
})
