import { expect, test } from 'vitest'
import { fieldAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { play } from '../play.ts'
import { gadgets } from './definition.ts'

const metadata = { name: 'a' }
const DEPRECATED = 'example.com/v1 Gadget is deprecated'

test.each([
  [32, []],
  [33, ['v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice']],
])('Endpoints on 1.%i come with the warnings %j', async (minor, warnings) => {
  const object = { apiVersion: 'v1', kind: 'Endpoints', metadata }
  expect(await play([], { object }, { minor })).toMatchObject({ warnings })
})

test.each<[JsonObject[], string]>([
  [[{ deprecated: true, deprecationWarning: 'move on' }], 'move on'],
  [[{ deprecated: true }, { name: 'v2beta1' }, { served: false }], DEPRECATED],
  [[{ deprecated: true }, { name: 'v10' }, {}], `${DEPRECATED}; use example.com/v10 Gadget`],
])('a CRD with the versions %j warns: %s', async (versions, warning) => {
  const object = { apiVersion: 'example.com/v1', kind: 'Gadget', metadata }
  expect(await play([gadgets(...versions)], { object })).toMatchObject({ warnings: [warning] })
})

test('the stringData that a webhook adds becomes data only after the last webhook', async () => {
  const configuration = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'MutatingWebhookConfiguration',
    metadata,
    webhooks: ['a.example.com', 'b.example.com'].map((name) => ({
      name,
      clientConfig: { url: 'https://webhook.test/' },
      rules: [{ apiGroups: [''], apiVersions: ['*'], operations: ['*'], resources: ['*'] }],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    })),
  }
  const answers = {
    'a.example.com': { patch: [{ op: 'add', path: '/stringData', value: { a: 'a' } }] },
    'b.example.com': { patch: [{ op: 'move', from: '/stringData/a', path: '/stringData/b' }] },
  }
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata }
  const { object, steps } = await play([configuration], { object: secret }, { answers })
  expect(fieldAt(object, 'data')).toEqual({ b: 'YQ==' })
  expect(steps.filter((step) => step.stage === 'storage' && step.changes)).toEqual([])
})
