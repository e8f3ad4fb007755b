import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { matching } from '../validating/setup.ts'
import {
  about,
  configure,
  FAILING,
  inContainers,
  label,
  mark,
  mutate,
  mutating,
  running,
} from './setup.ts'

const DIGEST = `@sha256:${'a'.repeat(64)}`
const spec = (image: string, more: JsonObject = {}) => ({
  containers: [{ name: 'app', image, ...more }],
})
const REWRITE = mutating('a', [inContainers("image: c.image.replace('origin', 'cache')")])
const ADD = mutating('b', [inContainers("workingDir: '/srv'")])
const LABELLED = { labels: { team: 'a' } }
const OLD = spec(`origin.test/web:1${DIGEST}`)

describe.each(['Pod', 'Job', 'Deployment', 'StatefulSet', 'CronJob'])(
  'an update of a %s',
  (kind) => {
    const update = (policies: object[], sent: JsonObject, stored: JsonObject) =>
      mutate(policies, about(running(kind, sent, LABELLED), running(kind, stored)))
    const rolls = kind !== 'Pod' && kind !== 'Job'

    test.each([
      ['that only labels it changes nothing that runs', OLD, OLD, OLD],
      [
        'that lacks only the digest changes nothing',
        spec('origin.test/web:1'),
        OLD,
        spec('origin.test/web:1'),
      ],
      [
        'from its manifest gets the stored name back, and nothing of a newer policy',
        spec('origin.test/web:1'),
        spec(`cache.test/web:1${DIGEST}`),
        spec('cache.test/web:1'),
      ],
      [
        'that replaces it gets back what was added',
        spec('origin.test/web:1'),
        spec('cache.test/web:1', { workingDir: '/srv' }),
        spec('cache.test/web:1', { workingDir: '/srv' }),
      ],
      [
        'with a new image is mutated as far as the API server allows',
        spec('origin.test/web:2'),
        OLD,
        spec('cache.test/web:2', rolls ? { workingDir: '/srv' } : {}),
      ],
    ])('%s', async (_, sent, stored, expected) => {
      const { status, object } = await update([REWRITE, ADD], sent, stored)
      expect([status, object]).toEqual([undefined, running(kind, expected, LABELLED)])
    })

    test.each([
      ['is admitted if it only labels', OLD, true],
      ['is denied if it brings an image', spec('origin.test/web:2'), false],
    ])('on which a policy has always failed %s', async (_, sent, allowed) => {
      expect(await update([mutating('a', [FAILING])], sent, OLD)).toMatchObject({ allowed })
    })
  },
)

const LABELLING = about(running('Pod', OLD, LABELLED), running('Pod', OLD))

test("a Pod's update gets its labels, and a warning about the rest", async () => {
  const profile = configure(
    "metadata: Object.metadata{annotations: {'container.apparmor.security.beta.kubernetes.io/app': 'runtime/default'}}",
  )
  const { object, warnings } = await mutate([ADD, mutating('c', [mark('c'), profile])], LABELLING)
  expect(object).toEqual(
    running('Pod', OLD, { labels: { team: 'a', trail: 'c' }, annotations: {} }),
  )
  expect(warnings).toEqual([
    expect.stringMatching(/^MutatingPolicy b, c: .+workingDir not changed/),
  ])
})

test('an empty list that an update leaves out causes no warning', async () => {
  const policy = mutating('a', [configure('spec: Object.spec{initContainers: []}')])
  expect(await mutate([policy], LABELLING)).toMatchObject({ patch: [], warnings: [] })
})

test.each([
  ['the update itself causes', "has(object.metadata.labels) ? string(object.missing) : 'a'"],
  ['comes from a lookup', "string(resource.Get('v1', 'configmaps', 'shop', 'a').kind)"],
])('an error that %s denies a label', async (_, value) => {
  expect(await mutate([mutating('a', [label('a', value)])], LABELLING)).toMatchObject({
    allowed: false,
  })
})

test.each([
  ['changes nothing', {}],
  ['only removes a finalizer', { finalizers: ['a'] }],
])('an update that %s is not mutated', async (_, stored) => {
  const decision = await mutate(
    [mutating('a', [mark('a')]), mutating('b', [FAILING])],
    about(running('Pod', OLD), running('Pod', OLD, stored)),
  )
  expect(decision).toMatchObject({ allowed: true, patch: [], warnings: [] })
})

test('a policy about a workload changes its replicas on an update, and neither its template nor an immutable field', async () => {
  const fields =
    "spec: Object.spec{replicas: 2, serviceName: 'a', template: Object.spec.template{spec: Object.spec.template.spec{hostname: 'a'}}}"
  const policy = mutating(
    'a',
    [configure(fields)],
    matching({ apiGroups: ['apps'], resources: ['statefulsets'], operations: ['UPDATE'] }),
  )
  const { patch } = await mutate(
    [policy],
    about(running('StatefulSet', OLD, LABELLED), running('StatefulSet', OLD)),
  )
  expect(patch).toEqual([{ op: 'add', path: '/spec/replicas', value: 2 }])
})

test('a new debug container is rewritten, and an earlier one is not', async () => {
  const fields =
    "spec: Object.spec{ephemeralContainers: object.spec.ephemeralContainers.map(c, Object.spec.ephemeralContainers{name: c.name, image: 'cache.test/a'})}"
  const policy = mutating(
    'a',
    [configure(fields)],
    matching({ resources: ['pods/ephemeralcontainers'], operations: ['UPDATE'] }),
  )
  const debugged = (...names: string[]) =>
    running('Pod', { ...OLD, ephemeralContainers: names.map((name) => ({ name, image: 'a' })) })
  const { patch } = await mutate([policy], {
    ...about(debugged('x', 'y'), debugged('x')),
    subResource: 'ephemeralcontainers',
  })
  expect(patch.map(({ path }) => path)).toEqual(['/spec/ephemeralContainers/1/image'])
})
