import { describe, expect, test } from 'vitest'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { keyAttestor, load, POD_RULE, policyDocument, validatingDocument } from '../documents.ts'

const counting = (test: string) => ({
  validations: [{ expression: `images.containers.all(i, verifyImageSignatures(i, ${test})` }],
})
const globs = (...all: string[]) => ({ matchImageReferences: all.map((glob) => ({ glob })) })
const when = (test: string) => ({
  matchConditions: [{ name: 'a', expression: `object.spec.containers.exists(c, ${test})` }],
})
const extracting = (expression: string) => ({ images: [{ name: 'own', expression }] })
const naming = (resource: string, group = '') => ({
  matchConstraints: { resourceRules: [{ ...POD_RULE, apiGroups: [group], resources: [resource] }] },
})
const selecting = (matchLabels: object) => ({
  matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels } },
})

const signer = (spec: object) =>
  policyDocument({
    attestors: [keyAttestor('old'), keyAttestor('new')],
    ...globs('ghcr.io/shop/*'),
    ...counting('[attestors.old]) > 0'),
    ...spec,
  })
const defaultDeny = (spec: object = {}) => policyDocument({ attestors: [], ...spec }, 'closed')

const IN_SHOP = selecting({ team: 'shop' })
const BLOCK_LIST = counting('[attestors.old]) == 0')
const TRIAL = { validationActions: ['Audit'] }
const NO_API = { clustersWithoutApi: [{ name: 'prod' }] }
const SEALED = { needsSeal: true }
const REWRITE = rewriting('ghcr.io/', 'cache.test/')
const PATCH = applying('patch', '', {
  mutations: [
    {
      patchType: 'JSONPatch',
      jsonPatch: {
        expression: "[JSONPatch{op: 'replace', path: '/spec/containers/0/image', value: 'a:1'}]",
      },
    },
  ],
})
const SIDECAR = applying(
  'sidecar',
  "Object{spec: Object.spec{containers: [Object.spec.containers{name: 'a', image: 'a:1'}]}}",
)
const ALLOWED = {
  ...REWRITE,
  metadata: { name: 'a', annotations: { 'countersign.dev/allow-unverified-images': 'true' } },
}

const SELECTOR = /namespaceSelector: .* clusters add prod --with api/

// biome-ignore format: one row per line
describe.each<[string, object, RegExp, object[]?, LoadOptions?]>([
  ['a condition that tests a tag', when("c.image.endsWith(':dev')"), /matchConditions\[0\].*select repositories/],
  ['an extractor that tests a digest', extracting("object.spec.containers.map(c, c.image).filter(i, !i.contains('@'))"), /images\[0\].*select repositories/],
  ["a condition that tests the tag of an extractor's image", { ...extracting('[object.spec.nodeName]'), matchConditions: [{ name: 'a', expression: "object.spec.nodeName.endsWith(':dev')" }] }, /matchConditions\[0\].*select repositories/],
  ['a glob without a tag', globs('a.test/*', 'ghcr.io/shop/web'), /\[1\]\.glob: .*'ghcr.io\/shop\/web:\*'/],
  ['a choice without a tag', globs('ghcr.io/{a/*,*/web}'), /glob: .*'ghcr.io\/\*\/web:\*'/],
  ['a glob that matches no image', globs('https://ghcr.io/shop/*'), /glob: an image has no scheme/],
  ['a resource in the singular', naming('pod'), /resources\[0\]: .*did you mean "pods"/],
  ['a misspelt subresource', naming('pods/ephemeralcontainer'), /resources\[0\]: .*"pods\/ephemeralcontainers"/],
  ['a resource in the wrong group', naming('deployments'), /resources\[0\]: .*API group "apps"/],
  ['a selector by label beside default deny', IN_SHOP, SELECTOR, [defaultDeny()], NO_API],
  ['a selector by label beside default deny for another label', IN_SHOP, SELECTOR, [defaultDeny(selecting({ env: 'prod' }))], NO_API],
  ['a selector by label beside a rewrite', IN_SHOP, SELECTOR, [REWRITE], NO_API],
  ['a selector by label beside a patch of an image', IN_SHOP, SELECTOR, [PATCH], NO_API],
  ['a block list that selects by label beside a rewrite', { ...IN_SHOP, ...BLOCK_LIST }, SELECTOR, [REWRITE], NO_API],
  ['a block list that needs the seal', BLOCK_LIST, /attestors\[0\]: .*set outcomes.onMissing to verify/, [], SEALED],
  ['an exact count that needs the seal', counting('[attestors.old, attestors.new]) == 1'), /attestors: .*set outcomes.onMissing to verify/, [], SEALED],
])('%s', (_, spec, says, others = [], options = {}) => {
  const describeAll = (all: readonly { path: string; message: string }[]) =>
    all.map(({ path, message }) => `${path}: ${message}`)

  test('does not load under Deny', async () => {
    const { errors, policies } = await load([signer(spec), ...others], options)
    expect(describeAll(errors)).toEqual([expect.stringMatching(says)])
    expect(policies.map(({ name }) => name)).not.toContain('must-sign')
  })

  test('gets a warning on trial', async () => {
    const { errors, warnings } = await load([signer({ ...spec, ...TRIAL }), ...others], options)
    expect(errors).toEqual([])
    expect(describeAll(warnings)).toContainEqual(expect.stringMatching(says))
  })
})

test.each([
  ['a ValidatingPolicy', validatingDocument(naming('pod'))],
  ['a MutatingPolicy', applying('a', 'Object{}', naming('pod'))],
])('%s does not load with a misspelt resource either', async (_, document) => {
  expect((await load([document])).errors).toMatchObject([
    { path: 'spec.matchConstraints.resourceRules[0].resources[0]' },
  ])
})

// biome-ignore format: one row per line
test.each<[string, object[], LoadOptions?]>([
  ['a condition that tests a repository', [signer(when("c.image.startsWith('ghcr.io/shop/web')"))]],
  ["a ValidatingPolicy's condition that tests a tag", [validatingDocument(when("c.image.endsWith(':dev')"))]],
  ['globs that name a tag, or may', [signer(globs('a.test/b:latest', 'a.test/c@*', 'a.test/*-prod', 'a.test/d', 'a.test/d:*'))]],
  ['a resource that a newer Kubernetes may have', [signer(naming('pods/checkpoint'))]],
  ['a custom resource with the name of a built-in one', [signer(naming('services', 'serving.knative.dev'))]],
  ['a selector by label where each cluster has the login', [signer(IN_SHOP), defaultDeny(), REWRITE], { clustersWithoutApi: [] }],
  ['a selector by label that the cluster without the login does not list', [signer(IN_SHOP), defaultDeny()], { clustersWithoutApi: [{ name: 'lab', policies: ['closed'] }] }],
  ['a selector by name', [signer(selecting({ 'kubernetes.io/metadata.name': 'shop' })), defaultDeny(), REWRITE], NO_API],
  ['the selector of default deny', [signer(IN_SHOP), defaultDeny(IN_SHOP)], NO_API],
  ['a selector beside default deny for other namespaces', [signer(IN_SHOP), defaultDeny(selecting({ team: 'lab' }))], NO_API],
  ['a selector beside default deny for other images', [signer(IN_SHOP), defaultDeny(globs('quay.io/*'))], NO_API],
  ['default deny by label beside a rewrite', [defaultDeny(IN_SHOP), REWRITE], NO_API],
  ['a selector by label beside mutations that need no check', [signer(IN_SHOP), SIDECAR, ALLOWED, labelling('label', 'a', 'object.spec.containers[0].image')], NO_API],
  ['a block list that needs no seal', [signer(BLOCK_LIST)]],
  ['one of two signatures, from the seal', [signer(counting('[attestors.old, attestors.new]) > 0'))], SEALED],
])('%s loads', async (_, documents, options) => {
  const { errors, warnings } = await load(documents, options)
  expect([...errors, ...warnings.filter(({ message }) => message.includes('With Deny'))]).toEqual([])
})

test('a selector by label gets a warning while only default deny is on trial', async () => {
  const { errors, warnings } = await load([signer(IN_SHOP), defaultDeny(TRIAL)], NO_API)
  expect(errors).toEqual([])
  expect(warnings.map(({ path }) => path)).toContain('spec.matchConstraints.namespaceSelector')
})
