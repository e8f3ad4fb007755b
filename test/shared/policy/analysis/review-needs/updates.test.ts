import { describe, expect, test } from 'vitest'
import { POD_RULE } from '../../documents.ts'
import { CREATED, needsOf, needsOfValidation } from './setup.ts'

describe('the images that a Pod has already, when it is updated', () => {
  const others = 'the images that a Pod has already'
  const at = (path: string) => `spec.${path}.expression: ${others}`
  const about = (operations: string[], ...resources: string[]) => ({
    matchConstraints: { resourceRules: [{ ...POD_RULE, operations, resources }] },
  })
  const condition = (list: string) => ({
    matchConditions: [
      {
        name: 'a',
        expression: `object.spec.?${list}.orValue([]).exists(c, c.image.startsWith('a'))`,
      },
    ],
  })

  test.each<[string, object, string[]]>([
    [
      'containers, for ephemeral ones',
      { ...about(['*'], 'pods', 'pods/ephemeralcontainers'), ...condition('containers') },
      [at('matchConditions[0]')],
    ],
    [
      'ephemeral containers, for the others',
      { ...about(['CREATE', 'UPDATE'], 'pods'), ...condition('ephemeralContainers') },
      [at('matchConditions[0]')],
    ],
    [
      'those that may have changed',
      {
        ...about(['CREATE', 'UPDATE'], 'pods'),
        ...condition('initContainers'),
        validationConfigurations: { required: false },
      },
      [],
    ],
    [
      'none, for Pods that are created',
      { ...about(['CREATE'], 'pods', 'pods/*'), ...condition('ephemeralContainers') },
      [],
    ],
    [
      'the list of an extractor',
      {
        images: [{ name: 'own', expression: 'object.spec.containers.map(c, c.image)' }],
        validations: [
          { expression: `!('a' in images.own) || !('b' in images.ephemeralContainers)` },
        ],
      },
      [at('validations[0]')],
    ],
  ])('in conditions: %s', async (_, spec, needs) => {
    expect(await needsOf(spec)).toEqual(needs)
  })

  test.each([
    `!images.containers.exists(i, i == 'a') || images.ephemeralContainers.all(i, i == 'b')`,
    `images.containers.exists(i, i == 'a') ? images.ephemeralContainers.all(i, i == 'b') : true`,
    `!(images.containers.exists(i, i == 'a') && images.ephemeralContainers.exists(i, i == 'b'))`,
    `images.containers.all(i, !(i in images.ephemeralContainers))`,
    `images.containers.all(i, images.all(name, images[name].all(j, i != j)))`,
    `size(images.containers) + size(images.ephemeralContainers) < 5`,
    `size(images.containers + images.ephemeralContainers) < 5`,
    'images.map(name, images[name]).flatten().size() < 5',
    'images.transformList(name, list, list).flatten().size() < 5',
    'images.all(a, images.all(b, images[a].size() + images[b].size() < 5))',
    'images.all(a, images.all(b, !(images[a].size() > 1 && images[b].size() > 1)))',
    `cel.bind(run, images.containers, images.ephemeralContainers.all(i, !(i in run)))`,
  ])('in validations that do not look at them alone: %s', async (expression) => {
    expect(await needsOfValidation(expression)).toEqual([at('validations[0]')])
    expect(await needsOf({ ...CREATED, validations: [{ expression }] })).toEqual([])
  })

  test('through a variable', async () => {
    const variables = [{ name: 'prod', expression: `images.containers.exists(i, i == 'a')` }]
    const expression = `!variables.prod || images.ephemeralContainers.all(i, i == 'b')`
    expect(await needsOf({ variables, validations: [{ expression }] })).toEqual([
      at('validations[0]'),
    ])
  })
})
