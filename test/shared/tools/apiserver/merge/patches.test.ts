import { expect, test } from 'vitest'
import { atomicPaths } from '#shared/schema/merge.ts'
import { kubectlApplyPatch } from '#shared/tools/apiserver/merge/three-way.ts'
import { deployment, playSituation, pod, resourceOf, testExamples } from '../examples.ts'
import { APPLY_EXAMPLES } from './apply-examples.ts'
import { configMap, PATCH_EXAMPLES } from './patch-examples.ts'

testExamples({ ...PATCH_EXAMPLES, ...APPLY_EXAMPLES })

testExamples({
  'a stored object without records': [
    {
      name: 'is the last applied manifest if it has no uid',
      stored: configMap({ a: '1' }),
      manifest: configMap({ b: '1' }),
      fields: { data: { b: '1' }, 'metadata.annotations': undefined },
    },
    {
      name: 'loses nothing to kubectl apply if it has one',
      stored: configMap({ a: '1' }, { uid: 'u' }),
      manifest: configMap({ b: '1' }),
      fields: { data: { a: '1', b: '1' } },
    },
    {
      name: 'keeps what the plugins added to a Pod',
      stored: pod(),
      manifest: pod({}, { image: 'other' }),
      fields: { 'spec.containers.image': ['other'], 'spec.serviceAccountName': 'default' },
    },
    {
      name: 'has no owner to conflict with',
      stored: configMap({ a: '1' }),
      patch: { type: 'apply', body: configMap({ a: '2' }) },
      options: { fieldManager: 'me' },
      fields: { data: { a: '2' } },
    },
  ],
})

test.each(['merge', 'strategic', 'apply'] as const)(
  '__proto__ is an ordinary key in a patch of type %s',
  async (type) => {
    const body = configMap(JSON.parse('{"__proto__":"2"}'))
    const { object } = await playSituation({
      stored: configMap({ a: '1' }),
      patch: { type, body },
      options: { fieldManager: 'me' },
    })
    expect(Object.keys(object!.data!).sort()).toEqual(['__proto__', 'a'])
  },
)

test('kubectl has nothing to send for an unchanged manifest', async () => {
  const { kind } = await resourceOf(deployment())
  expect(kubectlApplyPatch(deployment(), deployment(), kind).body).toEqual({})
})

test('kubectl cannot apply over an unreadable annotation', async () => {
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{' }
  const situation = { stored: configMap({}, { annotations }), manifest: configMap({}) }
  await expect(playSituation(situation)).rejects.toMatchObject({ status: { code: 400 } })
})

test('atomic lists, maps and structs are found at any depth', async () => {
  const applied = pod(
    { nodeSelector: {}, imagePullSecrets: [{ name: 's' }] },
    { args: [], env: [{ name: 'A' }] },
  )
  expect(atomicPaths(applied, (await resourceOf(applied)).kind.schema)).toEqual([
    '.spec.containers[0].args',
    '.spec.nodeSelector',
    '.spec.imagePullSecrets[0]',
  ])
})
