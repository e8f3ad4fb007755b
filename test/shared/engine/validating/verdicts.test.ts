import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor, said } from '#test/fakes/world.ts'
import { listed, load, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { BROKEN, checks, ERROR, engineOf, FAILED, matching, validate, when } from './setup.ts'

test.each([
  ['variables.outer == 1', 'variable outer: variable inner: no such key: missing'],
  ['object.kind > 1', "cannot apply '>' to string and int"],
  ['1 in object.kind', "cannot apply 'in' to int and string"],
  ["object.metadata.startsWith('a')", "cannot apply 'startsWith' to map and string"],
  ['object.kind || false', 'a value has the wrong type'],
  ['[1].transformMapEntry(i, v, object.kind) == {}', 'a value has the wrong type'],
  ['object.kind.all(c, true)', 'cannot loop over string'],
])('the denial for an error in %s is in plain words', async (expression, words) => {
  const variables = [
    { name: 'inner', expression: 'object.missing' },
    { name: 'outer', expression: 'variables.inner' },
  ]
  const document = validatingDocument({ ...checks(expression), variables })
  expect(said(await validate([document]))).toBe(`${ERROR} ${words}`)
})

describe("a ValidatingPolicy gives Kyverno's verdict and message", () => {
  test.each<[string, object, string]>([
    ['when it passes', checks('true'), 'admitted'],
    ['for the first failure alone', checks('true', 'false', BROKEN), FAILED.replace('0', '1')],
    [
      'for an error, whatever the failurePolicy',
      { ...checks(BROKEN), failurePolicy: 'Ignore' },
      `${ERROR} no such key: missing`,
    ],
    [
      'for a condition that fails',
      when(BROKEN),
      `${ERROR} failed to load context: match condition c0: no such key: missing`,
    ],
    [
      'for one that fails under Ignore',
      { ...when(BROKEN), ...checks('false'), failurePolicy: 'Ignore' },
      'admitted',
    ],
    ['for a false condition after one that fails', when(BROKEN, '1 == 2'), 'admitted'],
    [
      'for a messageExpression that fails',
      {
        validations: [
          { expression: 'false', message: 'no', messageExpression: 'string(object.missing)' },
        ],
      },
      'Policy rule failed: failed to evaluate message expression: no such key: missing',
    ],
    [
      'for an audit annotation that fails',
      { auditAnnotations: [{ key: 'a', valueExpression: 'string(object.missing)' }] },
      `${ERROR} failed to load context: failed to evaluate auditAnnotation 'a': no such key: missing`,
    ],
    [
      'for orValue on a plain value',
      checks("object.kind.orValue('') == 'Pod' && 'a'.orValue('b') == 'a'"),
      'admitted',
    ],
    ['for orValue on an absent optional', checks('object.?missing.orValue(1) == 1'), 'admitted'],
    [
      'for orValue on an error',
      checks('object.missing.orValue(1) == 1'),
      `${ERROR} no such key: missing`,
    ],
    ['under Audit', { ...checks('false'), validationActions: ['Audit'] }, 'admitted'],
  ])('%s', async (_, spec, expected) => {
    expect(said(await validate([validatingDocument(spec)]))).toBe(expected)
  })

  const object = sampleRequest().object!
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    name: 'web',
    uid: '1',
    controller: true,
  }
  const replicaSet = (metadata: JsonObject, replicas: number) => ({
    kind: { group: 'apps', version: 'v1', kind: 'ReplicaSet' },
    resource: { group: 'apps', version: 'v1', resource: 'replicasets' },
    object: { metadata, spec: { replicas, template: object } },
  })
  test.each<[string, object, Partial<AdmissionRequest>]>([
    [
      'on DELETE',
      { ...matching({ operations: ['DELETE'] }), ...checks("oldObject.kind != 'Pod'") },
      { operation: 'DELETE', object: null, oldObject: object },
    ],
    [
      'on CONNECT to a subresource',
      {
        ...matching({ operations: ['CONNECT'], resources: ['pods/exec'] }),
        ...checks('!object.tty'),
      },
      { operation: 'CONNECT', subResource: 'exec', object: { tty: true } },
    ],
    [
      'for a Pod whose images cannot be read',
      checks('false'),
      { object: { spec: { containers: 1 } } },
    ],
    [
      'for a ReplicaSet that a controller owns',
      checks('false'),
      replicaSet({ ownerReferences: [owner] }, 1),
    ],
    ['for a ReplicaSet without replicas', checks('false'), replicaSet({}, 0)],
  ])('%s', async (_, spec, request) => {
    expect(said(await validate([validatingDocument(spec)], request))).toBe(FAILED)
  })

  test.each([
    ['a node, which is admitted with a warning', 'system:nodes', 'admitted', 1],
    ['anybody else, which is denied', 'people', FAILED, 0],
  ])('for a mirror Pod of %s', async (_, group, expected, warnings) => {
    const mirror = { ...object, metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } }
    const userInfo = { username: 'system:node:one', groups: [group] }
    const resourceRules = [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['pods'] },
    ]
    const policy = validatingDocument({ ...checks('false'), matchConstraints: { resourceRules } })
    const deletion = { operation: 'DELETE', object: null, oldObject: mirror } as const
    for (const request of [{ object: mirror }, deletion]) {
      const decision = await validate([policy], { ...request, userInfo })
      expect([said(decision), decision.warnings.length]).toEqual([expected, warnings])
    }
  })

  test('with the index of the validation, and without opening a seal', async () => {
    const decision = await validate([validatingDocument(checks('true', 'false'))])
    expect(decision.applied?.()).toMatchObject([{ kind: 'ValidatingPolicy', validationIndex: 1 }])
    expect(decision.status?.details?.causes).toMatchObject([{ reason: 'ValidationFailed' }])
    expect(decision.record).toMatchObject({
      seal: 'unused',
      policies: [{ kind: 'ValidatingPolicy' }],
    })
  })
})

describe('policies of the same name', () => {
  const denying = (message: string) => ({ validations: [{ expression: 'false', message }] })
  const off = { mutateDigest: false, verifyDigest: false, required: false }
  const documents = [
    policyDocument({ ...denying('image'), validationConfigurations: off }, 'rule'),
    validatingDocument(denying('cluster')),
    validatingDocument(denying('shop'), 'shop/rule'),
    validatingDocument(denying('lab'), 'lab/rule'),
  ]

  test.each([
    ['vpol', 'Policy rule failed: cluster'],
    ['nvpol', 'Policy rule failed: shop'],
    ['nivpol', 'admitted'],
  ] as const)('are told apart by the scope %s', async (scope, expected) => {
    expect(said(await validate(documents, {}, { scope, policies: ['rule'] }))).toBe(expected)
  })

  test('are left alone by mutate, even for a stale webhook', async () => {
    const stale = { selector: undefined, hasOtherSelectors: false }
    const decision = await (await engineOf(documents)).mutate(sampleRequest(), callFor({ stale }))
    expect(decision.applied?.().map(({ kind }) => kind)).toEqual(['ImageValidatingPolicy'])
  })
})

describe('exceptions', () => {
  const exception = (name: string, spec: object = {}, priority?: string) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop', labels: { 'polex.kyverno.io/priority': priority } },
    spec: { policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }], ...spec },
  })
  const PASS = { reportResult: 'pass' }
  const DUE = 'due to policy exception: shop/a'
  const FAIL = 'fail: CEL expression validation failed at index 0'
  test.each<[string, object, object[], string]>([
    ['skip the policy', {}, [exception('a')], `skip: rule is skipped ${DUE}`],
    [
      'come before its match conditions',
      when(BROKEN),
      [exception('a')],
      `skip: rule is skipped ${DUE}`,
    ],
    ['report a pass', {}, [exception('a', PASS)], `pass: rule is passed ${DUE}`],
    [
      'report what the first says',
      {},
      [exception('a'), exception('b', PASS)],
      `skip: rule is skipped ${DUE}, shop/b`,
    ],
    [
      'report what the highest says',
      {},
      [exception('a', {}, '9'), exception('b', PASS, '10')],
      `pass: rule is passed ${DUE}, shop/b`,
    ],
    ['with images exempt nothing by themselves', {}, [exception('a', { images: ['*'] })], FAIL],
    [
      'give their images and values to the expressions',
      {
        ...when("'v' in exceptions.allowedValues"),
        ...checks("exceptions.allowedImages == ['i']"),
      },
      [exception('a', { images: ['i'] }), exception('b', { allowedValues: ['v'] })],
      'pass: success',
    ],
    [
      'have the lenient orValue',
      {},
      [exception('a', when("object.kind.orValue('') == 'Pod'"))],
      `skip: rule is skipped ${DUE}`,
    ],
    [
      'for the image policy of that name do not apply',
      {},
      [exception('a', { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'rule' }] })],
      FAIL,
    ],
    [
      'that have expired do not apply',
      {},
      [exception('a', { expiresAt: '1969-01-01T00:00:00Z' })],
      FAIL,
    ],
    [
      'that fail are an error',
      {},
      [exception('a', when(BROKEN))],
      'error: failed to load context: exception shop/a: match condition c0: no such key: missing',
    ],
    [
      'that fail do not apply under Ignore',
      { failurePolicy: 'Ignore' },
      [exception('a', when(BROKEN))],
      FAIL,
    ],
    [
      'that fail leave another in force',
      {},
      [exception('a'), exception('b', when(BROKEN))],
      `skip: rule is skipped ${DUE}`,
    ],
  ])('%s', async (_, spec, exceptions, expected) => {
    const decision = await validate([
      validatingDocument({ ...checks('false'), ...spec }),
      ...exceptions,
    ])
    expect(decision.applied?.().map(({ status, message }) => `${status}: ${message}`)).toEqual([
      expected,
    ])
  })
})

describe('loading a ValidatingPolicy', () => {
  test.each<[string, object, string]>([
    [
      'a verification function',
      checks("verifyImageSignatures('a', []) > 0"),
      "undeclared reference to 'verifyImageSignatures'",
    ],
    ['the variable images', checks('size(images) > 0'), "undeclared reference to 'images'"],
    ['a field of image policies', { attestors: [] }, 'unknown field "attestors"'],
    [
      'evaluation mode JSON',
      { evaluation: { mode: 'JSON' } },
      'is for files, not admission requests',
    ],
    [
      'http in a namespace',
      checks("http.Get('https://example.com').ok == true"),
      'not allowed in namespaced policies',
    ],
    [
      'a read of another namespace',
      checks("resource.Get('v1', 'secrets', 'lab', 'a') != null"),
      'no matching overload',
    ],
  ])('refuses %s', async (_, spec, message) => {
    const { errors, policies } = await load([validatingDocument(spec, 'shop/rule')])
    expect(listed(errors).join()).toContain(message)
    expect(policies).toEqual([])
  })

  test('refuses two of the same name', async () => {
    const { errors } = await load([validatingDocument(), validatingDocument()])
    expect(listed(errors).join()).toContain('define the same ValidatingPolicy')
  })

  test.each<[string, object, string[]]>([
    ['nothing about images', {}, []],
    [
      'a ValidatingAdmissionPolicy that is not generated',
      { autogen: { validatingAdmissionPolicy: { enabled: true } } },
      ['no ValidatingAdmissionPolicy is generated'],
    ],
    [
      'a policy about finalizers',
      checks('has(object.metadata.finalizers)'),
      ['only removes a finalizer always passes'],
    ],
    ['a policy without validations', { validations: undefined }, ['has no validations']],
    [
      'a policy that is switched off',
      { evaluation: { admission: { enabled: false } } },
      ['so only an audit evaluates it'],
    ],
  ])('warns of %s', async (_, spec, messages) => {
    const { errors, warnings } = await load([validatingDocument(spec)])
    expect(errors).toEqual([])
    expect(listed(warnings)).toEqual(messages.map((each) => expect.stringContaining(each)))
  })

  test('leaves orValue strict in image policies', async () => {
    const { errors } = await load([policyDocument(checks("'a'.orValue('b') == 'a'"))])
    expect(listed(errors).join()).toContain('no matching overload')
  })
})
