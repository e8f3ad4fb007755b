import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { matching, when } from '../validating/setup.ts'
import { about, configure, mutate, mutating, running } from './setup.ts'

const OWNED = { ownerReferences: [{ kind: 'Any', name: 'a', controller: true }] }
const APP = { name: 'app', image: 'shop.test/app:1' }
const PROXY = { name: 'proxy', image: 'shop.test/proxy:1' }
const SPEC = { containers: [APP] }
const WITH_PROXY = { containers: [APP, PROXY] }
const inject = (image = PROXY.image) =>
  mutating('inject', [
    configure(
      `spec: Object.spec{containers: [Object.spec.containers{name: 'proxy', image: '${image}'}]}`,
    ),
  ])

describe('a workload that a controller owns', () => {
  test.each(['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob'])(
    'is mutated if it is a %s',
    async (kind) => {
      const { object } = await mutate([inject()], about(running(kind, SPEC, OWNED)))
      expect(object).toEqual(running(kind, WITH_PROXY, OWNED))
    },
  )

  test.each([
    ['ReplicaSet', 'apps/v1', 'apps'],
    ['ReplicationController', 'v1', ''],
  ])(
    'is not mutated if it is a %s, even by a policy that names it',
    async (kind, apiVersion, group) => {
      const rule = matching({ apiGroups: [group], resources: [`${kind.toLowerCase()}s`] })
      const policy = mutating('a', [configure('spec: Object.spec{minReadySeconds: 5}')], rule)
      const paths = async (metadata: JsonObject) =>
        (await mutate([policy], about({ ...running(kind, SPEC, metadata), apiVersion }))).patch.map(
          ({ path }) => path,
        )
      expect([await paths({}), await paths(OWNED)]).toEqual([['/spec/minReadySeconds'], []])
    },
  )

  test.each([
    ['is older than the policy', SPEC],
    ['was mutated when it was created', WITH_PROXY],
  ])(
    'stays as it is stored when its operator sends the template again, if it %s',
    async (_, spec) => {
      const stored = running('StatefulSet', spec, OWNED)
      const { object } = await mutate(
        [inject()],
        about(running('StatefulSet', SPEC, OWNED), stored),
      )
      expect(object).toEqual(stored)
    },
  )
})

describe('a sidecar whose template is pinned', () => {
  const PINNED = `${PROXY.image}@sha256:${'a'.repeat(64)}`
  const FORCED = `${PROXY.image}@sha256:${'b'.repeat(64)}`
  const pinning = (spec: object = {}) =>
    policyDocument({ ...matching({ resources: ['pods'] }), ...spec })
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'let', namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'must-sign' }],
      images: [PROXY.image],
    },
  }

  test.each([
    { name: 'keeps the digest in a Pod', image: PINNED },
    { name: 'keeps the digest in the Job of a CronJob', kind: 'Job', image: PINNED },
    { name: 'loses it in a Pod without an owner', metadata: {} },
    {
      name: 'loses it to another tag',
      policy: inject('shop.test/proxy:2'),
      image: 'shop.test/proxy:2',
    },
    { name: 'loses it to a digest that the policy names', policy: inject(FORCED), image: FORCED },
    { name: 'loses it without an image policy', others: [] },
    {
      name: 'loses it if that policy has other images',
      others: [pinning({ matchImageReferences: [{ glob: 'a.test/*' }] })],
    },
    {
      name: 'loses it if that policy skips the Pod',
      others: [pinning(when("request.namespace == 'a'"))],
    },
    { name: 'loses it if that policy cannot tell', others: [pinning(when('object.missing == 1'))] },
    { name: 'loses it if the tag is exempt', others: [pinning(), exception] },
  ])(
    '$name',
    async ({
      kind = 'Pod',
      metadata = OWNED,
      policy = inject(),
      others = [pinning()],
      image = PROXY.image,
    }) => {
      const using = (proxy: string) =>
        running(kind, { containers: [APP, { ...PROXY, image: proxy }] }, metadata)
      expect((await mutate([policy, ...others], about(using(PINNED)))).object.spec).toEqual(
        using(image).spec,
      )
    },
  )
})
