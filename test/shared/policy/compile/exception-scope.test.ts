import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor, said } from '#test/fakes/world.ts'
import { checks, FAILED, matching, when } from '#test/shared/engine/validating/setup.ts'
import { listed, load, policyDocument, validatingDocument } from '../documents.ts'

const TODAY: LoadOptions = { now: Date.parse('2027-01-01') }
const IN_SHOP = 'request.namespace == "shop"'
const RULE = { kind: 'ValidatingPolicy', name: 'rule' }
const OWN_RULE = { kind: 'NamespacedValidatingPolicy', name: 'rule' }
const EVERYTHING = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'] }

const exception = (spec: object = {}, policyRefs: object[] = [RULE]) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace: 'shop' },
  spec: { policyRefs, ...spec },
})

/** `loads`, `refused` if the exception is attached to nothing for its scope, or else the errors. */
async function tryLoading(documents: readonly object[], options: LoadOptions = {}) {
  const { errors, policies } = await load(documents, { ...TODAY, ...options })
  if (errors.length === 0) return 'loads'
  const isRefused =
    errors.every(({ message }) => message.includes('clusterWide')) &&
    policies.every(({ exceptions }) => exceptions.length === 0)
  return isRefused ? 'refused' : listed(errors)
}

describe('an exception in shop to a cluster-wide policy', () => {
  test.each([
    [[IN_SHOP]],
    [["'shop' == request.namespace"]],
    [['request.namespace in ["shop"]']],
    [['request.?namespace.orValue("") == "shop"']],
    [['object.metadata.namespace == "shop"']],
    [['object.?metadata.?namespace.orValue("") == "shop"']],
    [['object.metadata["namespace"] == "shop"']],
    [['oldObject.metadata.namespace == "shop"']],
    [['namespaceObject.metadata.name == "shop"']],
    [[`object.metadata.name == "a" && (${IN_SHOP})`]],
    [[`${IN_SHOP} && object.metadata.name == "a" || ${IN_SHOP} && has(object.spec)`]],
    [['object.metadata.name == "a" || true', IN_SHOP]],
    [['request.namespace in ["shop", "bank"]', IN_SHOP]],
  ])('loads with the conditions %j', async (conditions) => {
    expect(await tryLoading([validatingDocument(), exception(when(...conditions))])).toBe('loads')
  })

  test.each([
    [[]],
    [['object.metadata.name.startsWith("redis")']],
    [['request.namespace == "bank"']],
    [['request.namespace == "Shop"']],
    [['request.namespace in ["shop", "bank"]']],
    [['request.namespace in ["shop", request.namespace]']],
    [['request.namespace in ["shop", ?request.?namespace]']],
    [['request.namespace in {"shop": 1, "bank": 1}']],
    [['"shop" in [request.namespace, "shop"]']],
    [['request.namespace != "shop"']],
    [['request.namespace == request.namespace']],
    [['request.namespace == "shop" + "-2"']],
    [['request.namespace.startsWith("shop")']],
    [['request.namespace.replace("bank", "shop") == "shop"']],
    [[`!(${IN_SHOP})`]],
    [[`(${IN_SHOP}) == false`]],
    [[`${IN_SHOP} || true`]],
    [[`${IN_SHOP} && true || object.metadata.name == "a"`]],
    [[`${IN_SHOP} ? true : true`]],
    [[`true // && ${IN_SHOP}`]],
    [[`'${IN_SHOP}' != ""`]],
    [[`[].all(x, ${IN_SHOP})`]],
    [[`[{"namespace": "shop"}].exists(request, ${IN_SHOP})`]],
    [['[{"metadata": {"namespace": "shop"}}].all(object, object.metadata.namespace == "shop")']],
    [['{"namespace": "shop"}.namespace == "shop"']],
    [['request.?namespace.orValue("shop") == "shop"']],
    [['request.?namespace.orValue("") in ["shop", ""]']],
    [['request.?namespace.or(optional.of("shop")).orValue("") == "shop"']],
    [['object.spec.template.metadata.namespace == "shop"']],
    [['object.metadata.labels.namespace == "shop"']],
    [['object.`metadata.namespace` == "shop"']],
    [['object["metadata.namespace"] == "shop"']],
    [['object.metadata[object.metadata.name] == "shop"']],
    [['object.metadata.name == "shop"']],
    [['namespaceObject.metadata.labels.team == "shop"']],
  ])('is refused with the conditions %j', async (conditions) => {
    expect(await tryLoading([validatingDocument(), exception(when(...conditions))])).toBe('refused')
  })

  test.each(['ImageValidatingPolicy', 'ValidatingPolicy', 'MutatingPolicy'])(
    'is refused also if its %s is not among the files',
    async (kind) => {
      expect(await tryLoading([exception({}, [{ kind, name: 'absent' }])])).toBe('refused')
    },
  )

  test.each<[string, string, object, LoadOptions]>([
    ['loads', 'the config lists it', {}, { exceptions: { clusterWide: ['shop/waiver'] } }],
    ['loads', 'the config lists its namespace', {}, { exceptions: { clusterWide: ['shop'] } }],
    [
      'refused',
      'the config lists others',
      {},
      { exceptions: { clusterWide: ['waiver', 'a/waiver', 'shop/a'] } },
    ],
    ['refused', 'it only has images', { images: ['a.test/*'] }, {}],
    ['loads', 'it has expired', { expiresAt: '2026-12-31T00:00:00Z' }, {}],
    ['refused', 'it expires at this instant', { expiresAt: '2027-01-01T00:00:00Z' }, {}],
    ['loads', 'the config ignores it', {}, { exceptions: { namespaces: ['bank'] } }],
    ['loads', 'there is no config', {}, { exceptions: ANY_REACH }],
  ])('%s if %s', async (result, _, spec, options) => {
    const wide = exception(spec, [{ kind: 'ImageValidatingPolicy', name: 'must-sign' }])
    expect(await tryLoading([policyDocument(), wide], options)).toBe(result)
  })

  test('is in the default namespace if it names none', async () => {
    const documents = [
      validatingDocument(),
      { ...exception(when(IN_SHOP)), metadata: { name: 'a' } },
    ]
    expect(await tryLoading(documents, { defaultNamespace: 'shop' })).toBe('loads')
    expect(await tryLoading(documents, { defaultNamespace: 'default' })).toBe('refused')
  })

  test.each<[string, object, string[]]>([
    ['refused', matching({ resources: ['namespaces'] }), [IN_SHOP]],
    ['refused', matching({ resources: ['namespaces/finalize'] }), [IN_SHOP]],
    ['refused', matching(EVERYTHING), [IN_SHOP]],
    ['refused', matching(EVERYTHING), [IN_SHOP, 'request.kind.kind != "Namespace" || true']],
    ['refused', matching(EVERYTHING), [IN_SHOP, 'request.kind.kind in ["Pod", "Namespace"]']],
    [
      'refused',
      matching(EVERYTHING),
      [IN_SHOP, 'object.metadata.?namespace.orValue("") in ["", "shop"]'],
    ],
    ['loads', matching(EVERYTHING), [`${IN_SHOP} && request.kind.kind != "Namespace"`]],
    ['loads', matching(EVERYTHING), [IN_SHOP, 'request.kind.kind == "Pod"']],
    ['loads', matching(EVERYTHING), ['object.metadata.namespace == "shop"']],
    ['loads', matching({ ...EVERYTHING, scope: 'Namespaced' }), [IN_SHOP]],
    [
      'loads',
      matching(EVERYTHING, {
        excludeResourceRules: [{ ...EVERYTHING, resources: ['namespaces'] }],
      }),
      [IN_SHOP],
    ],
  ])(
    '%s if the policy has %j, which may match the Namespace itself, under %j',
    async (result, spec, conditions) => {
      expect(await tryLoading([validatingDocument(spec), exception(when(...conditions))])).toBe(
        result,
      )
    },
  )
})

test.each<[string, string, string[], object[], LoadOptions]>([
  ['loads', 'its own namespace', ['shop/rule', 'bank/rule'], [OWN_RULE], {}],
  ['refused', 'a cluster-wide one too', ['shop/rule', 'rule'], [OWN_RULE, RULE], {}],
  [
    'loads',
    'only its own under crossNamespace',
    ['shop/rule'],
    [OWN_RULE],
    { exceptions: { crossNamespace: true } },
  ],
  [
    'refused',
    'another under crossNamespace',
    ['shop/rule', 'bank/rule'],
    [OWN_RULE],
    { exceptions: { crossNamespace: true } },
  ],
  [
    'loads',
    'a kind that only the scan knows',
    [],
    [{ kind: 'ValidatingAdmissionPolicy', name: 'a' }],
    {},
  ],
])(
  'an exception without conditions %s if it names the policy of %s',
  async (result, _, keys, refs, options) => {
    const policies = keys.map((key) => validatingDocument({}, key))
    expect(await tryLoading([...policies, exception({}, refs)], options)).toBe(result)
  },
)

describe('an exception that has loaded changes no verdict outside its namespace', () => {
  const ROLE: Partial<AdmissionRequest> = {
    namespace: '',
    kind: { group: 'rbac.authorization.k8s.io', version: 'v1', kind: 'ClusterRole' },
    resource: { group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterroles' },
    object: { metadata: { name: 'a' } },
  }
  const inNamespace = (namespace: string, claimed = namespace) => ({
    namespace,
    object: { metadata: { name: 'a', namespace: claimed } },
  })
  const DELETION = { namespace: 'bank', operation: 'DELETE', object: null, oldObject: {} } as const
  const ITSELF: Partial<AdmissionRequest> = {
    name: 'shop',
    namespace: 'shop',
    kind: { group: '', version: 'v1', kind: 'Namespace' },
    resource: { group: '', version: 'v1', resource: 'namespaces' },
    object: { metadata: { name: 'shop' } },
  }
  const LABELLING = {
    namespace: 'bank',
    operation: 'UPDATE',
    object: { metadata: { name: 'a', labels: { app: 'a' } } },
    oldObject: { metadata: { name: 'a' } },
  } as const
  const OF_OBJECT = 'object.metadata.namespace == "shop"'
  const NO_NAMESPACE = 'request.kind.kind != "Namespace"'

  test.each<[string, string[], Partial<AdmissionRequest>, string, string]>([
    ['but applies in it', [OF_OBJECT], inNamespace('shop'), 'false', 'admitted'],
    [
      'for an object that claims that namespace',
      [OF_OBJECT],
      inNamespace('bank', 'shop'),
      'false',
      FAILED,
    ],
    ['if it fails on the Namespace itself', [OF_OBJECT], ITSELF, 'true', 'admitted'],
    [
      'if an update changes what it reads',
      [IN_SHOP, NO_NAMESPACE, 'object.metadata.labels.app == "old"'],
      LABELLING,
      'object.metadata.name == "b"',
      'admitted',
    ],
    ['if it fails on a deletion', [OF_OBJECT], DELETION, 'true', 'admitted'],
    [
      'if it fails on a cluster-scoped object that passes',
      [IN_SHOP, NO_NAMESPACE],
      ROLE,
      'true',
      'admitted',
    ],
    ['if it fails on one that does not pass', [IN_SHOP, NO_NAMESPACE], ROLE, 'false', FAILED],
    [
      'and its error still counts in it',
      [OF_OBJECT, 'object.missing == 1'],
      inNamespace('shop'),
      'true',
      'Policy rule error: failed to load context: exception shop/waiver: match condition c1: no such key: missing',
    ],
  ])('%s', async (_, conditions, request, validation, expected) => {
    const policy = validatingDocument({ ...matching(EVERYTHING), ...checks(validation) })
    const { policies, errors } = await load([policy, exception(when(...conditions))], TODAY)
    expect(listed(errors)).toEqual([])
    const engine = await createEngine({
      policies,
      live: () => Promise.reject(new Error('no registry is asked')),
      outcomes: { onMissing: 'verify', lifetimeMs: 1 },
      now: () => 0,
    })
    const decision = await engine.validate(sampleRequest(request), callFor({ scope: 'vpol' }))
    expect(said(decision)).toBe(expected)
  })
})

test('confining an exception changes no hash, so that no entry of the verified list ends', async () => {
  const documents = [validatingDocument(), exception(when(IN_SHOP))]
  const [before, after] = await Promise.all([
    load(documents, { exceptions: ANY_REACH }),
    load(documents),
  ])
  expect(after.policies.map(({ hash }) => hash)).toEqual(before.policies.map(({ hash }) => hash))
})
