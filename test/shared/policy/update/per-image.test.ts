import { expect, test } from 'vitest'
import { checksEachImage } from '#shared/policy/update/per-image.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { policyDocument } from '../documents.ts'

const ALL = '(images.containers + images.initContainers + images.ephemeralContainers)'
const OK = `i.startsWith('shop/')`

async function isPerImage(expression: string, spec: object = {}): Promise<boolean> {
  const { policies } = await deploymentOf([
    policyDocument({ validations: [{ expression }], ...spec }),
  ])
  return checksEachImage(policies[0]!)
}

test.each([
  `${ALL}.all(i, ${OK})`,
  `!${ALL}.exists(i, !${OK})`,
  `${ALL}.map(i, size(i)).all(count, count > 0)`,
  `${ALL}.filter(i, !${OK}).size() == 0`,
  `${ALL}.filter(i, !${OK}) == []`,
  `!('evil' in ${ALL})`,
  `images.map(name, images[name]).flatten().all(i, ${OK})`,
  `images.all(name, images[name].all(i, ${OK}))`,
  `images.?ephemeralContainers.orValue([]).all(i, ${OK})`,
  `[images.containers, images.ephemeralContainers].all(list, list.all(i, ${OK}))`,
  `images.containers.all(i, ${OK}) && images.ephemeralContainers.all(i, ${OK})`,
  `request.namespace == 'lab' || ${ALL}.all(i, ${OK})`,
  `request.namespace == 'lab' ? true : ${ALL}.all(i, ${OK})`,
  `object.spec.containers.size() < 5`,
])('%s checks each image by itself', async (expression) => {
  expect(await isPerImage(expression)).toBe(true)
})

test.each([
  `!images.containers.exists(i, ${OK}) || images.ephemeralContainers.all(i, ${OK})`,
  `images.containers.exists(i, ${OK}) ? images.ephemeralContainers.all(i, ${OK}) : true`,
  `!(images.containers.exists(i, ${OK}) && images.ephemeralContainers.exists(i, !${OK}))`,
  `images.containers.all(c, images.ephemeralContainers.all(i, ${OK}))`,
  `images.ephemeralContainers.all(i, i in images.containers)`,
  `images.ephemeralContainers.filter(i, !(i in images.containers)) == []`,
  `size(images.ephemeralContainers) < 2`,
  `size(images.containers) > 0`,
  `images.containers[0] != 'a'`,
  `${ALL}.exists(i, ${OK})`,
  `!${ALL}.exists_one(i, ${OK})`,
  `${ALL}.all(at, i, at == 0 || ${OK})`,
  `['a/', 'b/'].exists(start, ${ALL}.all(i, i.startsWith(start)))`,
  `images.ephemeralContainers.all(images, size(.images.containers) == 0)`,
])('%s needs all images', async (expression) => {
  expect(await isPerImage(expression)).toBe(false)
})

const variables = [
  { name: 'all', expression: ALL },
  { name: 'others', expression: `variables.all.filter(i, !${OK})` },
  { name: 'first', expression: 'images.containers[0]' },
]
const noting = (valueExpression: string) => ({ auditAnnotations: [{ key: 'a', valueExpression }] })

test.each([
  ['variables that filter the images', 'size(variables.others) == 0', { variables }, true],
  ['a variable that picks one', 'variables.all.all(i, i == variables.first)', { variables }, false],
  ['an annotation that lists the images', 'true', noting(`${ALL}.join(', ')`), true],
  ['an annotation that picks one', 'true', noting('images.containers[0]'), false],
  [
    'an attestor that depends on an image',
    'true',
    {
      attestors: [
        {
          name: 'team',
          cosign: {
            key: { expression: 'images.containers[0]' },
            ctlog: { insecureIgnoreTlog: true },
          },
        },
      ],
    },
    false,
  ],
])('a policy with %s', async (_, expression, spec, expected) => {
  expect(await isPerImage(expression, spec)).toBe(expected)
})
