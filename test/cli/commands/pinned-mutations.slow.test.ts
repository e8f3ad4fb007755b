import { describe, expect, test } from 'vitest'
import { applying } from '#test/fakes/pod-mutations.ts'
import { webDeployment, webPod } from '#test/shared/tools/scan/mutations.ts'
import { scratch } from './simulate/scratch.ts'

/** A policy that sets the image of each container `c`. */
function setting(image: string, spec: object = {}, name = 'use-cache', rule: object = {}) {
  const pod = 'resources' in rule ? 'spec.template.spec' : 'spec'
  const containers = `containers: object.${pod}.containers.map(c, Object.${pod}.containers{name: c.name, image: ${image}})`
  const inner = `Object.${pod}{${containers}}`
  const outer =
    pod === 'spec' ? inner : `Object.spec{template: Object.spec.template{spec: ${inner}}}`
  return applying(name, `Object{spec: ${outer}}`, spec, rule)
}

const BY_TAG = "'cache.test/' + image(c.image).repository() + ':' + image(c.image).tag()"
const from = (host: string, image: string) => `c.image.startsWith('${host}/') ? ${image} : c.image`
const REPLACE = from('origin.test', "c.image.replace('origin.test/', 'cache.test/', 1)")
const INVALID =
  /use-cache turns the pinned image \S+@sha256:… into an invalid name, cache\.test\/\S+:\. /
const WARNING = /MutatingPolicy \S+ (turns|fails|changes)/

function runOn(line: string, policies: object[]) {
  const results = [{ policy: 'use-cache', result: 'pass' }]
  return scratch({
    'policies.yaml': policies,
    'pod.yaml': [webPod({}, 'origin.test/web:1')],
    'kyverno-test.yaml': [{ policies: ['policies.yaml'], resources: ['pod.yaml'], results }],
  }).run(line)
}

const LINT = 'lint @policies.yaml'
const SIMULATE = 'simulate -f @pod.yaml --existing @policies.yaml --no-project --offline'

describe.each([[LINT], ['test @ --offline'], [SIMULATE]])('%s', (line) => {
  test.each([
    ['loses the tag of its own pinned result', BY_TAG, INVALID],
    ['loses the tag of a template that was pinned before it', from('origin.test', BY_TAG), INVALID],
    [
      'makes another image of its pinned result',
      "'cache.test/' + image(c.image).repository() + ':' + (image(c.image).tag() == '' ? 'latest' : image(c.image).tag())",
      /use-cache turns the pinned image \S+ into another image, cache\.test\/\S+:latest/,
    ],
    [
      'fails on a pinned image',
      "c.image.split(':')[0] + ':' + string(int(c.image.split(':')[1].split('.')[0]))",
      /use-cache fails on a pinned image: /,
    ],
    [
      'changes its result again',
      "'cache.test/' + c.image",
      /use-cache changes its own result again/,
    ],
  ])('names a mutation that %s', async (_, image, says) => {
    const { code, said } = await runOn(line, [setting(image)])
    expect({ code, said }).toEqual({ code: 0, said: expect.stringMatching(says) })
  })

  test.each([
    ['replaces the start, as the warning advises', REPLACE],
    ['skips pinned images, as the warning advises', `c.image.contains('@') ? c.image : ${BY_TAG}`],
    ['sets a fixed image', "'cache.test/proxy:1'"],
    [
      'keeps the digest and drops the tag',
      `c.image.contains('@') ? 'cache.test/' + image(c.image).repository() + '@' + image(c.image).digest() : ${BY_TAG}`,
    ],
  ])('accepts a mutation that %s', async (_, image) => {
    const { code, said } = await runOn(line, [setting(image)])
    expect([code, WARNING.test(said)], said).toEqual([0, false])
  })
})

describe.each([['test @ --offline'], [SIMULATE]])('%s', (line) => {
  test('names a mutation that meets only the pinned result of a later one', async () => {
    const expression = "object.spec.containers.exists(c, c.image.startsWith('cache.test/'))"
    const first = setting(BY_TAG, { matchConditions: [{ name: 'cached', expression }] }, 'a')
    const { code, said } = await runOn(line, [first, setting(REPLACE)])
    expect({ code, said }).toEqual({
      code: 0,
      said: expect.stringContaining('MutatingPolicy a turns'),
    })
  })
})

test("simulate tries a workload's template", async () => {
  const { said } = await scratch({
    'policies.yaml': [setting(BY_TAG)],
    'pod.yaml': [webDeployment()],
  }).run(SIMULATE)
  expect(said).toMatch(INVALID)
})

test.each([
  [
    'selects by labels',
    setting(BY_TAG, {
      matchConditions: [{ name: 'opted-in', expression: "object.metadata.labels.cache == 'yes'" }],
    }),
  ],
  [
    'is about one namespace',
    setting(BY_TAG, {
      matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }],
    }),
  ],
  ['is namespaced', setting(BY_TAG, {}, 'shop/use-cache')],
  [
    'matches only Deployments',
    setting(BY_TAG, {}, 'use-cache', { apiGroups: ['apps'], resources: ['deployments'] }),
  ],
])('lint --strict fails on such a mutation if it %s', async (_, policy) => {
  const { code, said } = await runOn(`${LINT} --strict`, [policy])
  expect({ code, said }).toEqual({ code: 1, said: expect.stringMatching(INVALID) })
})

test('lint accepts a mutation that marks what it has changed', async () => {
  const { spec, ...head } = setting("'cache.test/' + c.image", {
    matchConditions: [{ name: 'new', expression: '!object.metadata.?labels.cached.hasValue()' }],
  })
  const mark = applying('a', "Object{metadata: Object.metadata{labels: {'cached': 'yes'}}}")
  const mutations = [...spec.mutations, ...mark.spec.mutations]
  const { code, said } = await runOn(`${LINT} --strict`, [
    { ...head, spec: { ...spec, mutations } },
  ])
  expect(code, said).toBe(0)
})
