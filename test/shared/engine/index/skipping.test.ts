import { describe, expect, test } from 'vitest'
import { callFor, podWith, requestFor } from '#test/fakes/world.ts'
import { compile, startEngine } from './setup.ts'
import {
  annotating,
  changeVendor,
  documents,
  isIndexed,
  own,
  requiring,
  run,
  useImages,
  VENDORS,
  world,
} from './skipping-setup.ts'

useImages()

const matching = (...globs: string[]) => ({ matchImageReferences: globs.map((glob) => ({ glob })) })
describe('a policy can be skipped', () => {
  test.each<[string, object]>([
    ['as it is printed', {}],
    ['with the address of its registry in brackets', matching('\\[::1\\]:5000/acme/app:*')],
    ['with alternatives below its registry', matching('registry.test/{a,b}/*')],
    [
      'if it reads the object only for an image',
      requiring('images.containers.all(i, has(object.a))'),
    ],
    ['if its audit annotation is then empty', annotating('images.containers.join()')],
  ])('%s', async (_, spec) => {
    expect(await isIndexed(changeVendor(spec))).toBe(true)
  })
})

test.each<[string, object]>([
  ['matches every image', { matchImageReferences: [] }],
  ['matches by an expression', { matchImageReferences: [{ expression: 'ref == "a.test/b"' }] }],
  ['has one glob without a fixed registry', matching('registry.test/a/*', '*.test/a/*')],
  ['has alternatives for the registry', matching('{a,b}.test/a/*')],
  ['fails without an image', requiring('images.containers.size() > 0')],
  ['reads the object', requiring('object.metadata.?name.orValue("") != "b"')],
  ['reads the object, whatever it finds', requiring('object.spec.containers.size() > 0 || true')],
  ['reads the values of exceptions', requiring('exceptions.allowedValues.size() == 0')],
  ['reads the time', requiring('time.now() > timestamp(0) || true')],
  ['adds an audit annotation', annotating('"always"')],
  [
    'finds images in the namespace',
    { images: [{ name: 'a', expression: '[namespaceObject.metadata.name]' }] },
  ],
])('a policy that %s is never skipped', async (_, spec) => {
  expect(await isIndexed(changeVendor(spec))).toBe(false)
})

describe("a Pod with the team's own image", () => {
  test('is denied by each skipped policy whose match condition cannot be evaluated', async () => {
    const matchConditions = [{ name: 'team', expression: 'object.metadata.labels.team == "a"' }]
    const failing = VENDORS.map((each) => ({ ...each, spec: { ...each.spec, matchConditions } }))
    const { validated } = await run(failing)
    const errors = validated.applied?.().filter(({ status }) => status === 'error')
    expect([validated.allowed, errors?.length]).toEqual([false, VENDORS.length])
  })
})

test.each([
  ['applies to', 'nginx', false],
  ['applies to', 'library/nginx:1', false],
  ['applies to', 'index.docker.io/library/nginx:1', false],
  ['ignores', 'nginx-exporter:1', true],
])('an indexed policy for docker.io/library/nginx %s %s', async (_, image, allowed) => {
  // The first skipped policy of a group is evaluated anyway, so this name sorts after the vendors'.
  const nginx = documents.signer('web-server', 'release', matching('docker.io/library/nginx:*'))
  const engine = startEngine(world, await compile([...VENDORS, nginx]))
  expect((await engine.validate(requestFor(podWith([image])), callFor())).allowed).toBe(allowed)
})

describe('an indexed policy is evaluated', () => {
  const { matchConstraints } = VENDORS[0].spec
  const ofLabelled = { ...matchConstraints, objectSelector: { matchLabels: { a: 'b' } } }

  // Policy b passes, or does not apply. Policy a is evaluated for the skipped ones, and c denies.
  test.each([
    ['beside another one for the same repository', {}],
    ['although those before it select other objects', { matchConstraints: ofLabelled }],
  ])('%s', async (_, spec) => {
    const images = matching(`${own.reference}:*`)
    const policies = await compile([
      documents.signer('a', 'release', spec),
      documents.signer('b', 'release', { ...images, ...spec }),
      documents.signer('c', 'other', images),
    ])
    const request = requestFor(podWith([own.pinned]))
    const { status } = await startEngine(world, policies).validate(request, callFor())
    expect(status?.message).toContain('Policy c failed')
  })
})
