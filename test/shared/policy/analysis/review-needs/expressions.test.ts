import { describe, expect, test } from 'vitest'
import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { keyAttestor, load, policyDocument } from '../../documents.ts'
import { CREATED, LISTS, needsOf, SIGNED } from './setup.ts'

describe('every expression of a policy', () => {
  const field = 'object.metadata.labels'
  const reading = `has(${field})`

  test.each<[string, object, string[]]>([
    [
      'conditions that more images could make false',
      {
        ...CREATED,
        matchConditions: [{ name: 'a', expression: '!has(object.spec.initContainers)' }],
      },
      [`spec.matchConditions[0].expression: ${LISTS}`],
    ],
    [
      'conditions that more images can only make true',
      {
        ...CREATED,
        matchConditions: [
          { name: 'a', expression: `object.spec.containers.exists(c, !c.image.startsWith('a'))` },
        ],
      },
      [],
    ],
    [
      'conditions',
      { matchConditions: [{ name: 'a', expression: reading }] },
      [`spec.matchConditions[0].expression: ${field}`],
    ],
    [
      'a variable that is read, where it is written',
      {
        variables: [
          { name: 'unread', expression: 'request.userInfo.username' },
          { name: 'labels', expression: field },
          { name: 'through', expression: 'variables.labels' },
        ],
        validations: [{ expression: 'size(variables.through) > 0' }],
      },
      [`spec.variables[1].expression: ${field}`],
    ],
    [
      'variables that stand for a part of the object',
      {
        variables: [
          { name: 'spec', expression: 'object.spec' },
          { name: 'all', expression: 'images.containers + images.initContainers' },
        ],
        validations: [
          { expression: `variables.spec.containers.all(c, c.image != 'a')` },
          { expression: 'variables.spec.hostNetwork == true' },
          { expression: `variables.all.all(image, ${SIGNED})` },
          { expression: `variables.all.exists(image, ${SIGNED})` },
        ],
      },
      [
        'spec.validations[1].expression: object.spec.hostNetwork',
        `spec.validations[3].expression: ${LISTS}`,
      ],
    ],
    [
      'a messageExpression and an audit annotation, of which lists are no matter',
      {
        validations: [
          { expression: 'true', messageExpression: 'images.containers[0]' },
          { expression: 'true', messageExpression: 'request.userInfo.username' },
        ],
        auditAnnotations: [
          { key: 'a', valueExpression: 'string(images.containers.size())' },
          { key: 'b', valueExpression: 'request.operation' },
        ],
      },
      [
        'spec.validations[1].messageExpression: request.userInfo',
        'spec.auditAnnotations[1].valueExpression: request.operation',
      ],
    ],
    [
      'what an attestor is made of',
      {
        variables: [{ name: 'key', expression: 'object.metadata.name' }],
        attestors: [
          keyAttestor('release', { expression: 'request.userInfo.username' }),
          keyAttestor('other', { expression: 'variables.key' }),
          keyAttestor('fine', { expression: 'request.namespace' }),
          keyAttestor('lists', { expression: 'images.containers[0]' }),
        ],
      },
      [
        'spec.attestors[0].expressions[0].expression: request.userInfo',
        'spec.variables[0].expression: object.metadata.name',
        `spec.attestors[3].expressions[0].expression: ${LISTS}`,
      ],
    ],
    [
      'a variable that reaches itself through dyn()',
      {
        variables: [{ name: 'a', expression: 'dyn(variables).a == 1' }],
        validations: [{ expression: 'variables.a' }],
      },
      [`spec.validations[0].expression: ${LISTS}`],
    ],
    [
      'extractors',
      {
        images: [
          { name: 'fine', expression: 'object.spec.containers.map(c, c.image)' },
          { name: 'volumes', expression: 'object.spec.volumes.map(v, v.image.reference)' },
          { name: 'one', expression: '[object.spec.containers[0].image]' },
        ],
      },
      ['spec.images[1].expression: object.spec.volumes', `spec.images[2].expression: ${LISTS}`],
    ],
    [
      'references, which see nothing but themselves',
      { matchImageReferences: [{ expression: `ref.startsWith('a')` }, { glob: 'b*' }] },
      [],
    ],
  ])('%s', async (_, spec, needs) => {
    expect(await needsOf(spec)).toEqual(needs)
  })

  test('exceptions are looked at where they count, and must not be widened by images', async () => {
    const exception = (name: string, expression: string) => ({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name, namespace: 'shop' },
      spec: {
        policyRefs: [{ name: 'must-sign', kind: 'ImageValidatingPolicy' }],
        matchConditions: [{ name: 'a', expression }],
      },
    })
    const { policies, errors } = await load(
      [
        policyDocument(CREATED),
        exception('labels', reading),
        exception('lists', 'object.spec.containers.exists(c, c.image == "a")'),
        exception('ticket', 'object.metadata.?annotations[?"a.image-policy.k8s.io/b"].hasValue()'),
      ],
      { exceptions: ANY_REACH },
    )
    expect(errors).toEqual([])
    const needs = (counting?: string[]) =>
      reviewNeeds(policies[0]!, counting && new Set(counting)).needs
    const at = (name: string) => `exception shop/${name}: spec.matchConditions[0].expression`
    expect(needs()).toEqual([
      { path: at('labels'), what: field },
      { path: at('lists'), what: LISTS },
    ])
    expect(needs(['shop/ticket'])).toEqual([])
    expect(needs(['shop/lists'])).toEqual([{ path: at('lists'), what: LISTS }])
  })
})

test('what exceptions tell expressions depends on what their conditions do', async () => {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'few', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'must-sign', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'a', expression: 'object.spec.containers.size() < 3' }],
      allowedValues: ['x'],
    },
  }
  const expression = `!('x' in exceptions.allowedValues)`
  const { policies, errors } = await load(
    [policyDocument({ ...CREATED, validations: [{ expression }] }), exception],
    { exceptions: ANY_REACH },
  )
  expect(errors).toEqual([])
  const path = 'spec.validations[0].expression'
  expect(reviewNeeds(policies[0]!).needs).toEqual([{ path, what: LISTS }])
  expect(reviewNeeds(policies[0]!, new Set()).needs).toEqual([])
})
