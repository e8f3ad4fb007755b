import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { ExceptionOptions } from '#shared/policy/types.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor, said } from '#test/fakes/world.ts'
import { checks, FAILED, matching, when } from '#test/shared/engine/validating/setup.ts'
import { listed, load, validatingDocument } from '../documents.ts'

const CENTRAL = { central: 'governance' }
const IN_SHOP = 'request.namespace == "shop"'
const OF_OBJECT = 'object.metadata.namespace in ["shop", "lab"]'
const EVERYTHING = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'] }

const exception = (conditions: string[], kind = 'ValidatingPolicy') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace: 'governance' },
  spec: { policyRefs: [{ kind, name: 'rule' }], ...when(...conditions) },
})

/** Where the exception is evaluated in the variants of the policy, or why it is not. */
async function findReach(documents: readonly object[], options: ExceptionOptions = {}) {
  const { errors, policies } = await load(documents, { exceptions: { ...CENTRAL, ...options } })
  const reaches = policies.map(({ exceptions: [first] }) =>
    first ? [first.onlyIn ?? 'everywhere'].flat().join() : 'nowhere',
  )
  const isRefused =
    errors.length > 0 && errors.every(({ message }) => message.includes('clusterWide'))
  expect(isRefused ? [] : listed(errors)).toEqual([])
  const reach = [...new Set(reaches)].join(' or ')
  return isRefused && reach === 'nowhere' ? 'refused' : reach
}

describe('an exception in the central namespace', () => {
  // biome-ignore format: one row per line
  test.each([
    ['shop', [IN_SHOP]],
    ['shop,lab', [OF_OBJECT]],
    ['shop,governance', ['request.namespace in ["shop", "governance"]']],
    ['shop,lab', [`${IN_SHOP} && object.metadata.name == "a" || namespaceObject.metadata.name == "lab"`]],
    ['shop,lab', ['object.metadata.namespace == "shop" || oldObject.metadata.namespace == "lab"']],
    ['lab', [OF_OBJECT, 'request.namespace in ["lab", "bank"]']],
    ['shop', [`!(object.metadata.name == "a") && ${IN_SHOP}`]],
    ['refused', []],
    ['refused', ['object.metadata.name.startsWith("probe")']],
    ['refused', [`${IN_SHOP} || object.metadata.name == "a"`]],
    ['refused', [`!(${IN_SHOP})`]],
    ['refused', ['!(request.namespace != "shop")']],
    ['refused', [`object.metadata.name == "a" ? true : ${IN_SHOP}`]],
    ['refused', ['request.namespace in ["shop", string(object.metadata.labels.also)]']],
    ['refused', ['request.namespace in ["shop"] + [request.namespace]']],
    ['refused', ['request.namespace.startsWith("team-")']],
    ['refused', ['request.namespace in ["shop", "team-*"]']],
    ['refused', ['request.?namespace.orValue("") in ["shop", ""]']],
    ['refused', [`[{"namespace": "shop"}].all(request, ${IN_SHOP})`]],
    ['refused', ['object.metadata.labels["kubernetes.io/metadata.name"] == "shop"']],
    ['refused', ['namespaceObject.metadata.labels.team == "shop"']],
  ])('has the reach %s with the conditions %j', async (reach, conditions) => {
    expect(await findReach([validatingDocument(), exception(conditions)])).toBe(reach)
  })

  // biome-ignore format: one row per line
  test.each<[string, string, string[], ExceptionOptions]>([
    ['shop', 'exceptions.namespaces lacks that namespace', [IN_SHOP], { namespaces: ['lab'] }],
    ['shop', 'it has a limit, and is listed too', [IN_SHOP], { clusterWide: ['governance/waiver'] }],
    ['everywhere', 'it has no limit, and is listed', ['true'], { clusterWide: ['governance/waiver'] }],
    ['refused', 'another namespace is the central one', [IN_SHOP], { central: 'shop' }],
  ])('has the reach %s if %s', async (reach, _, conditions, options) => {
    expect(await findReach([validatingDocument(), exception(conditions)], options)).toBe(reach)
  })

  test.each([
    ['refused', [IN_SHOP]],
    ['shop', [IN_SHOP, 'request.kind.kind != "Namespace"']],
  ])(
    'has the reach %s under a policy that matches Namespaces, with %j',
    async (reach, conditions) => {
      const policy = validatingDocument(matching(EVERYTHING))
      expect(await findReach([policy, exception(conditions)])).toBe(reach)
    },
  )

  test.each([
    ['nowhere', false, [IN_SHOP]],
    ['shop', true, [IN_SHOP]],
    ['refused', true, ['true']],
  ])(
    "has the reach %s in a team's own policy, with crossNamespace: %s and %j",
    async (reach, crossNamespace, conditions) => {
      const own = exception(conditions, 'NamespacedValidatingPolicy')
      expect(await findReach([validatingDocument({}, 'shop/rule'), own], { crossNamespace })).toBe(
        reach,
      )
    },
  )

  test('has the same reach in the variants for Pod controllers', async () => {
    const policy = validatingDocument(matching({ resources: ['pods'] }))
    const { policies } = await load([policy, exception([OF_OBJECT])], { exceptions: CENTRAL })
    const reaches = policies.map(({ exceptions }) => exceptions.map(({ onlyIn }) => onlyIn))
    expect(reaches).toEqual(Array(3).fill([['shop', 'lab']]))
  })
})

describe('a central exception that has loaded', () => {
  const inNamespace = (namespace: string, claimed = namespace) => ({
    namespace,
    object: { metadata: { name: 'a', namespace: claimed } },
  })
  const clusterScoped = (kind: string, resource: string, namespace: string) => ({
    name: 'shop',
    namespace,
    kind: { group: '', version: 'v1', kind },
    resource: { group: '', version: 'v1', resource },
    object: { metadata: { name: 'shop', namespace: 'shop' } },
  })
  const FAILS = 'oldObject.metadata.namespace in ["shop", "lab"]'

  // biome-ignore format: one row per line
  test.each<[string, string, Partial<AdmissionRequest>, string, unknown]>([
    ['applies in its first namespace', OF_OBJECT, inNamespace('shop'), 'false', 'admitted'],
    ['applies in its second', OF_OBJECT, inNamespace('lab'), 'false', 'admitted'],
    ['does not apply in another', OF_OBJECT, inNamespace('bank'), 'false', FAILED],
    ['does not apply in the central one', OF_OBJECT, inNamespace('governance'), 'false', FAILED],
    ['does not apply to an object that claims its namespace', OF_OBJECT, inNamespace('bank', 'shop'), 'false', FAILED],
    ['does not apply to a cluster-scoped one that does', OF_OBJECT, clusterScoped('Node', 'nodes', ''), 'false', FAILED],
    ['does not apply to the Namespace itself', OF_OBJECT, clusterScoped('Namespace', 'namespaces', 'shop'), 'false', FAILED],
    ['denies nothing in another namespace by an error', FAILS, inNamespace('bank'), 'true', 'admitted'],
    ['has that error in its own', FAILS, inNamespace('lab'), 'true', expect.stringContaining('exception governance/waiver')],
  ])('%s', async (_, condition, request, validation, expected) => {
    const policy = validatingDocument({ ...matching(EVERYTHING), ...checks(validation) })
    const { policies, errors } = await load([policy, exception([condition])], { exceptions: CENTRAL })
    expect(listed(errors)).toEqual([])
    const engine = createEngine({
      policies,
      live: () => Promise.reject(new Error('no registry is asked')),
      outcomes: { onMissing: 'verify', lifetimeMs: 1 },
      now: () => 0,
    })
    const decision = await engine.validate(sampleRequest(request), callFor({ scope: 'vpol' }))
    expect(said(decision)).toEqual(expected)
  })
})
