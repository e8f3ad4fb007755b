import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH, type CompiledPolicy } from '#shared/policy/types.ts'
import { scale } from '#test/runner/random.ts'
import { load, policyDocument, said } from '../documents.ts'

const NOW = Date.UTC(2026, 10, 30)
const SKIPPED = { name: 'name', expression: 'object.metadata.name == "skipped"' }

function exceptionDocument(spec: object = {}, metadata: object = {}) {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'excuse', namespace: 'shop', ...metadata },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'must-sign' }],
      matchConditions: [SKIPPED],
      ...spec,
    },
  }
}

const inNamespace = (namespace: string, spec: object = {}) => ({
  ...policyDocument(spec),
  kind: 'NamespacedImageValidatingPolicy',
  metadata: { name: 'must-sign', namespace },
})
const NAMESPACED_REF = [{ kind: 'NamespacedImageValidatingPolicy', name: 'must-sign' }]

const WITHOUT_CONFIG: LoadOptions = { now: NOW, exceptions: ANY_REACH }

async function attached(documents: object[], options: LoadOptions = WITHOUT_CONFIG) {
  const { policies, errors, warnings } = await load(documents, options)
  expect(said(errors)).toEqual([])
  const names = (policy: CompiledPolicy) => policy.exceptions.map(({ name }) => name)
  return { policies, names: policies.map(names), warnings: said(warnings) }
}

const note = (path: string, message: string) => ({ code: 'POLICY_NOTE', path, message })

describe('an exception', () => {
  test('is attached with its conditions checked', async () => {
    const { policies, warnings } = await attached([
      exceptionDocument({
        images: ['registry.test/tools/*'],
        allowedValues: ['x', ''],
        reportResult: 'pass',
        expiresAt: '2027-01-31T00:00:00+01:00',
        evaluationMode: 'Kubernetes',
        properties: { ticket: 'SHOP-1' },
      }),
      policyDocument(),
    ])
    expect(warnings).toEqual([])
    expect(policies[0]?.exceptions).toEqual([
      {
        name: 'shop/excuse',
        source: '0.json:1',
        matchConditions: [
          { name: 'name', expression: expect.objectContaining({ source: SKIPPED.expression }) },
        ],
        images: ['registry.test/tools/*'],
        allowedValues: ['x', ''],
        reportResult: 'pass',
        expiresAt: Date.UTC(2027, 0, 30, 23),
      },
    ])
  })

  test('goes with the variants for Pod controllers, its expressions as they are', async () => {
    const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'] }
    const pods = policyDocument({
      matchConstraints: { resourceRules: [{ ...rule, resources: ['pods'] }] },
    })
    const { policies, names } = await attached([exceptionDocument(), pods])
    expect(policies.map(({ autogen }) => autogen)).toEqual([undefined, 'defaults', 'cronjobs'])
    expect(names).toEqual([['shop/excuse'], ['shop/excuse'], ['shop/excuse']])
    for (const { exceptions } of policies) {
      expect(exceptions[0]?.matchConditions[0]?.expression.source).toBe(SKIPPED.expression)
    }
  })

  test('changes the hash of its policies, by all that it says', async () => {
    const hashOf = async (...documents: object[]) =>
      (await attached([...documents, policyDocument()])).policies[0]!.hash
    const hashes = [
      await hashOf(),
      await hashOf(exceptionDocument()),
      await hashOf(exceptionDocument({}, { name: 'other' })),
      await hashOf(exceptionDocument({ images: ['a'] })),
      await hashOf(exceptionDocument({ expiresAt: '2027-01-01T00:00:00Z' })),
      await hashOf(exceptionDocument({ matchConditions: [] })),
    ]
    expect(new Set(hashes).size).toBe(hashes.length)
    expect(await hashOf(exceptionDocument())).toBe(hashes[1])
  })

  test('comes in the order of names, whatever the files are called', async () => {
    const { names } = await attached([
      exceptionDocument({}, { name: 'b' }),
      policyDocument(),
      exceptionDocument({}, { name: 'a' }),
      exceptionDocument({}, { name: 'c', namespace: 'a' }),
    ])
    expect(names).toEqual([['a/c', 'shop/a', 'shop/b']])
  })

  test('that says when, and nothing else, is told what it exempts', async () => {
    const { names, warnings } = await attached([
      exceptionDocument({ matchConditions: [] }),
      policyDocument(),
    ])
    expect(names).toEqual([['shop/excuse']])
    expect(warnings).toEqual([
      note(
        'spec',
        'without matchConditions, images and allowedValues it exempts every request from the policies it names',
      ),
    ])
  })

  test.each<[string, object, string | undefined]>([
    ['whose images are an empty list is refused', { images: [] }, 'images'],
    ['whose last image was deleted is refused', { images: null }, 'images'],
    ['whose last value was deleted is refused', { allowedValues: null }, 'allowedValues'],
    ['with two empty lists is refused once', { images: [], allowedValues: [] }, 'images'],
    ['without images or conditions is refused', { images: [], matchConditions: [] }, 'images'],
    [
      'that is empty and expired is refused',
      { images: [], expiresAt: '2020-01-01T00:00:00Z' },
      'images',
    ],
    ['with a value and no image loads', { images: [], allowedValues: ['a'] }, undefined],
    ['with an image and no value loads', { images: ['a.io/b:*'], allowedValues: null }, undefined],
    ['with neither key loads', {}, undefined],
  ])('%s, even without a config', async (_, spec, key) => {
    const { errors, policies } = await load([exceptionDocument(spec), policyDocument()], {
      exceptions: ANY_REACH,
      now: NOW,
    })
    const message = expect.stringMatching(/^the list is empty, .*: delete the exception$/)
    expect(said(errors)).toEqual(
      key ? [{ code: 'POLICY_INVALID', path: `spec.${key}`, message }] : [],
    )
    expect(policies[0]?.exceptions).toHaveLength(key ? 0 : 1)
  })

  test.each([
    { name: 'ended', expiresAt: '2026-11-29T23:59:59Z', hasEnded: true },
    { name: 'ends at this moment, which still counts', expiresAt: '2026-11-30T00:00:00Z' },
    { name: 'ends later', expiresAt: '2026-11-30T00:00:00.001Z' },
  ])('that $name stays attached, so that a denial can name it', async ({ expiresAt, hasEnded }) => {
    const { names, warnings } = await attached([exceptionDocument({ expiresAt }), policyDocument()])
    expect(names).toEqual([['shop/excuse']])
    const expired = note('spec.expiresAt', 'the exception has expired, so it exempts nothing')
    expect(warnings).toEqual(hasEnded ? [expired] : [])
  })

  test('leaves the hash of its policy as it is when it ends, so that no deployment looks outdated', async () => {
    const documents = [exceptionDocument({ expiresAt: '2026-01-01T00:00:00Z' }), policyDocument()]
    const hashAt = async (now: string) =>
      (await attached(documents, { ...WITHOUT_CONFIG, now: Date.parse(now) })).policies[0]!.hash
    expect(await hashAt('2027-01-01')).toBe(await hashAt('2025-01-01'))
  })
})

describe('whom an exception reaches', () => {
  const NOTHING = 'spec.policyRefs[0]'

  test('nobody from a namespace that may hold none', async () => {
    const { names, warnings } = await attached([exceptionDocument(), policyDocument()], {
      exceptions: { namespaces: ['ops'] },
    })
    expect(names).toEqual([[]])
    expect(warnings).toEqual([
      note(
        'metadata',
        'exceptions of namespace shop are ignored: it is not in exceptions.namespaces of the config',
      ),
    ])
  })

  test('a namespaced policy from its own namespace only', async () => {
    const { names, warnings } = await attached([
      exceptionDocument({ policyRefs: NAMESPACED_REF }),
      inNamespace('bank'),
      inNamespace('shop'),
      policyDocument(),
    ])
    expect(names).toEqual([[], [], ['shop/excuse']])
    expect(warnings).toEqual([])
  })

  test('no namespaced policy from elsewhere, and that is said', async () => {
    const { names, warnings } = await attached([
      exceptionDocument({ policyRefs: NAMESPACED_REF }),
      inNamespace('bank'),
    ])
    expect(names).toEqual([[]])
    expect(warnings).toEqual([
      note(
        NOTHING,
        'it exempts nothing: NamespacedImageValidatingPolicy "must-sign" is in namespace bank, and the exception is in shop: give it the policy\'s metadata.namespace. With exceptions.crossNamespace in the config, any namespace could exempt from the policies of all others',
      ),
    ])
  })

  test('namespaced policies everywhere where the config says so', async () => {
    const { names, warnings } = await attached(
      [exceptionDocument({ policyRefs: NAMESPACED_REF }), inNamespace('bank'), inNamespace('shop')],
      { exceptions: { namespaces: ['shop'], crossNamespace: true, clusterWide: ['shop'] } },
    )
    expect(names).toEqual([['shop/excuse'], ['shop/excuse']])
    expect(warnings).toEqual([])
  })

  test.each([
    {
      name: 'a policy that is not there',
      ref: { kind: 'ImageValidatingPolicy', name: 'nobody' },
      why: 'there is no ImageValidatingPolicy "nobody"',
    },
    {
      name: 'a policy of another kind',
      ref: { kind: 'NamespacedImageValidatingPolicy', name: 'must-sign' },
      why: 'there is no NamespacedImageValidatingPolicy "must-sign"',
    },
    {
      name: 'a kind that is not run',
      ref: { kind: 'GeneratingPolicy', name: 'must-sign' },
      why: '"GeneratingPolicy" is not a kind of policy that Countersign runs',
    },
    {
      name: 'a ValidatingPolicy of the same name',
      ref: { kind: 'ValidatingPolicy', name: 'must-sign' },
      why: 'there is no ValidatingPolicy "must-sign"',
    },
  ])('not $name, and that is said', async ({ ref, why }) => {
    const { names, warnings } = await attached([
      exceptionDocument({ policyRefs: [ref] }),
      policyDocument(),
    ])
    expect(names).toEqual([[]])
    expect(warnings).toEqual([note(NOTHING, `it exempts nothing: ${why}`)])
  })

  test('nothing is said of a policy that has an error of its own', async () => {
    const { errors, warnings } = await load(
      [exceptionDocument(), policyDocument({ validations: 7 })],
      WITHOUT_CONFIG,
    )
    expect(errors).toHaveLength(1)
    expect(warnings).toEqual([])
  })
})

describe('an exception that is wrong', () => {
  const REFS = 'spec.policyRefs'

  test.each<{ spec?: object; metadata?: object; path: string; message: string }>([
    {
      spec: { policyRefs: [] },
      path: REFS,
      message: 'Invalid value: []: must specify at least one policy ref',
    },
    {
      spec: { policyRefs: undefined },
      path: REFS,
      message: 'Required value: must specify at least one policy ref',
    },
    {
      spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: '' }] },
      path: `${REFS}[0].name`,
      message: 'Invalid value: "": must specify policy name',
    },
    {
      spec: { policyRefs: [{ kind: '', name: 'a' }] },
      path: `${REFS}[0].kind`,
      message: 'Invalid value: "": must specify policy kind',
    },
    {
      spec: { policyRefs: [{ name: 'a' }] },
      path: `${REFS}[0].kind`,
      message: 'Required value: must specify policy kind',
    },
    {
      spec: { reportResult: 'fail' },
      path: 'spec.reportResult',
      message: 'Unsupported value: "fail": supported values: "skip", "pass"',
    },
    {
      spec: { images: ['a[b'] },
      path: 'spec.images[0]',
      message: 'glob "a[b" at character 2: "[" is never closed',
    },
    { spec: { images: [''] }, path: 'spec.images[0]', message: 'Required value' },
    {
      spec: { image: ['a'] },
      path: 'spec.image',
      message: 'unknown field "image"; did you mean "images"?',
    },
    ...[
      '2026-02-30T00:00:00Z',
      '2026-12-01',
      '2026-12-01 00:00:00Z',
      '2026-12-01T24:00:00Z',
      'x',
    ].map((expiresAt) => ({
      spec: { expiresAt },
      path: 'spec.expiresAt',
      message: `Invalid value: "${expiresAt}": must be a time such as 2027-01-31T00:00:00Z`,
    })),
    {
      metadata: { namespace: undefined },
      path: 'metadata.namespace',
      message: 'Required value: a PolicyException belongs to a namespace: set metadata.namespace',
    },
  ])('$path: $message', async ({ spec, metadata, path, message }) => {
    const { policies, errors } = await load([exceptionDocument(spec, metadata), policyDocument()])
    expect(policies.flatMap(({ exceptions }) => exceptions)).toEqual([])
    expect(said(errors)).toEqual([{ code: 'POLICY_INVALID', path, message }])
  })

  test.each([
    ['variables.a', "undeclared reference to 'variables'"],
    ['images.containers.size() == 0', "undeclared reference to 'images'"],
    ['exceptions.allowedImages.size() == 0', "undeclared reference to 'exceptions'"],
    ['1', 'must evaluate to bool but got int'],
  ])('sees what the request has, and is a condition: %s', async (expression, message) => {
    const conditions = { matchConditions: [{ name: 'a', expression }] }
    const { errors } = await load([exceptionDocument(conditions), policyDocument()])
    expect(errors).toMatchObject([
      {
        code: 'CEL_CHECK',
        path: 'spec.matchConditions[0].expression',
        message: expect.stringContaining(message),
      },
    ])
  })

  test('is refused when it is about files, where none are evaluated', async () => {
    const document = exceptionDocument({ evaluationMode: 'JSON' })
    expect(said((await load([document, policyDocument()])).errors)).toMatchObject([
      { code: 'POLICY_UNSUPPORTED', path: 'spec.evaluationMode' },
    ])
    expect(
      (await load([document, policyDocument()], { ...WITHOUT_CONFIG, jsonMode: true })).errors,
    ).toEqual([])
  })

  test('twice in one namespace names both places', async () => {
    const documents = [
      exceptionDocument(),
      exceptionDocument({}, { namespace: 'bank' }),
      exceptionDocument(),
      policyDocument(),
    ]
    expect(said((await load(documents, WITHOUT_CONFIG)).errors)).toEqual([
      {
        code: 'POLICY_INVALID',
        path: 'metadata.name',
        message: 'Duplicate value: "shop/excuse": 2.json:1 and 0.json:1 define the same exception',
      },
    ])
  })
})

test('no value in an exception makes loading throw, and what has an error exempts nothing', async () => {
  const value = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.constantFrom('*', '', 'true', '(', [], {}, [null], [{}], [''], 'x'.repeat(300)),
  )
  const fields = ['policyRefs', 'matchConditions', 'images', 'allowedValues', 'reportResult']
  const field = fc.constantFrom(...fields, 'expiresAt', 'evaluationMode', 'properties', 'other')
  await fc.assert(
    fc.property(field, value, async (name, odd) => {
      const { policies, errors } = await load([
        exceptionDocument({ [name]: odd }),
        policyDocument(),
      ])
      if (errors.length > 0) expect(policies[0]?.exceptions).toEqual([])
    }),
    { numRuns: scale(300) },
  )
})
