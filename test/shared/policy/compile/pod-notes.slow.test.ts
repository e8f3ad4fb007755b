import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { load, PEM, POD_RULE, policyDocument, validatingDocument } from '../documents.ts'

const DEBUG_RULE = { ...POD_RULE, operations: ['UPDATE'], resources: ['pods/ephemeralcontainers'] }
const SHOP = { matchLabels: { team: 'shop' } }

const verifying = (list: string, comparison = '> 0') => ({
  validations: [
    {
      expression: `images.${list}.all(i, verifyImageSignatures(i, [attestors.release]) ${comparison})`,
    },
  ],
})
const globs = (...all: string[]) => ({ matchImageReferences: all.map((glob) => ({ glob })) })
const when = (expression: string) => ({ matchConditions: [{ name: 'a', expression }] })

const forPods = (spec: object = {}, constraints: object = {}) =>
  policyDocument(
    {
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }], ...constraints },
      ...globs('shop.example/*'),
      ...verifying('containers'),
      ...spec,
    },
    'pods',
  )
const forDebug = (spec: object = {}, constraints: object = {}) =>
  policyDocument(
    {
      matchConstraints: { resourceRules: [DEBUG_RULE], ...constraints },
      ...verifying('ephemeralContainers'),
      ...spec,
    },
    'debug',
  )
const inNamespace = (namespace: string, { metadata, ...rest }: ReturnType<typeof forPods>) => ({
  ...rest,
  kind: 'NamespacedImageValidatingPolicy',
  metadata: { ...metadata, namespace },
})

async function listWarnings(documents: object[], options?: LoadOptions): Promise<string[]> {
  const { errors, warnings } = await load(documents, options)
  expect(errors).toEqual([])
  return warnings.map(({ message }) => message).filter((each) => each.includes('kubectl debug are'))
}

// biome-ignore format: one row per line
test.each<[string, object, object?]>([
  ['for all images', forDebug()],
  ['with a wider glob', forDebug(globs('shop.*'))],
  ['with the same selector', forDebug({}, { namespaceSelector: SHOP }), forPods({}, { namespaceSelector: SHOP })],
  ['with the same condition', forDebug(when("request.namespace != 'a'")), forPods(when("request.namespace != 'a'"))],
  ['of the same namespace', inNamespace('shop', forDebug()), inNamespace('shop', forPods())],
  ['of the whole cluster', forDebug(), inNamespace('shop', forPods())],
  ['as init writes it', parse(renderPolicy({ publicKey: PEM, action: 'Deny' }))],
  ['that forbids them', validatingDocument({ matchConstraints: { resourceRules: [DEBUG_RULE] }, validations: [{ expression: 'false' }] })],
])('a policy %s covers debug containers', async (_, other, first = forPods()) => {
  expect(await listWarnings([first])).toHaveLength(1)
  expect(await listWarnings([first, other])).toEqual([])
})

// biome-ignore format: one row per line
test.each<[string, object]>([
  ['only audits', forDebug({ validationActions: ['Audit'] })],
  ['fails open', forDebug({ failurePolicy: 'Ignore' })],
  ['is switched off at admission', forDebug({ evaluation: { admission: { enabled: false } } })],
  ['verifies other containers', forDebug(verifying('containers'))],
  ['verifies nothing', forDebug({ validations: [{ expression: 'images.ephemeralContainers.size() < 3' }] })],
  ['is a block list', forDebug(verifying('ephemeralContainers', '== 0'))],
  ['matches fewer images', forDebug(globs('shop.example/tools/*'))],
  ['matches images by an expression', forDebug({ matchImageReferences: [{ expression: "ref.endsWith(':1')" }] })],
  ['selects some namespaces', forDebug({}, { namespaceSelector: SHOP })],
  ['selects some Pods', forDebug({}, { objectSelector: SHOP })],
  ['names some Pods', forDebug({}, { resourceRules: [{ ...DEBUG_RULE, resourceNames: ['a'] }] })],
  ['excludes some Pods', forDebug({}, { excludeResourceRules: [{ ...DEBUG_RULE, resourceNames: ['a'] }] })],
  ['has a condition of its own', forDebug(when("request.namespace != 'a'"))],
  ['belongs to one namespace', inNamespace('shop', forDebug())],
  ['matches only CREATE', forDebug({}, { resourceRules: [{ ...DEBUG_RULE, operations: ['CREATE'] }] })],
])('a policy that %s does not cover them', async (_, other) => {
  expect(await listWarnings([forPods(), other])).toHaveLength(1)
})

test.each([
  [[['pods', 'debug'], ['other']], []],
  [
    [['pods', 'debug'], ['pods']],
    [expect.stringContaining('add debug to each list in clusters[].policies')],
  ],
])(
  'where the clusters list the policies %j, the warnings are %j',
  async (policyLists, warnings) => {
    expect(await listWarnings([forPods(), forDebug()], { policyLists })).toEqual(warnings)
  },
)
