import { describe, expect, test } from 'vitest'
import { toEntryName } from '#shared/tools/webhook/verified-list/names.ts'
import { firstOfEach, oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE } from '../policies.ts'
import {
  exception,
  hashOf,
  KEY,
  READS_LABELS,
  signedBy,
  summarize,
  validating,
  WITH_API,
} from './lists-fixtures.ts'
import { imagePolicy, type Settings, withCondition } from './setup.ts'

const variable = (expression: string, used = 'variables.v == "a"') => ({
  variables: [{ name: 'v', expression }],
  ...validating(used),
})
const extractor = (expression: string) => ({ images: [{ name: 'more', expression }] })
const annotation = (valueExpression: string) => ({
  auditAnnotations: [{ key: 'k', valueExpression }],
})
const VERIFIES = 'verifyImageSignatures(i, []) > 0'
describe('a webhook has a list', () => {
  testVariants<[string, Record<string, unknown>]>(
    [
      [
        "the containers' images",
        validating(`object.spec.containers.map(c, c.image).all(i, ${VERIFIES})`),
      ],
      ["the namespace's name", validating('request.namespace == object.metadata.namespace')],
      ["an image's config", validating('images.containers.all(i, has(getImageData(i).config))')],
      [
        'the user, only in a message',
        { validations: [{ expression: 'true', messageExpression: 'request.userInfo.username' }] },
      ],
      ['the time, in a variable that nothing uses', variable('time.now()', 'true')],
      ['labels, to select Pods', withCondition('object.metadata.labels.tier == "prod"')],
      [
        'the namespace, in a condition that only the functions know',
        {
          ...withCondition('request.namespace != "a"'),
          matchConstraints: {
            resourceRules: [POD_RULE],
            excludeResourceRules: [{ ...POD_RULE, resourceNames: ['a'] }],
          },
        },
      ],
      [
        'anything in a condition whose errors admit',
        { ...withCondition('namespaceObject.metadata.labels.a == "b"'), failurePolicy: 'Ignore' },
      ],
    ],
    oneIn(6),
  )('if its policy reads %s', async (_, spec) => {
    expect(await summarize([imagePolicy(spec)], WITH_API)).toBe('p')
  })
})

describe('a policy stands in the way', () => {
  testVariants<[string, Record<string, unknown>, string]>(
    [
      ['labels', READS_LABELS, 'field'],
      ["a container's name", validating('object.spec.containers.all(c, c.name != "a")'), 'field'],
      ['a whole container', validating('object.spec.containers.all(c, size(c) > 2)'), 'field'],
      ['a computed field', validating('object.spec[request.namespace] != null'), 'field'],
      ['the whole Pod', validating('[object].all(o, size(o) > 0)'), 'field'],
      ['the Pod in the request', validating('has(request.object.spec.hostPID)'), 'field'],
      [
        'an annotation that image reviews have',
        validating('has(object.metadata.annotations)'),
        'field',
      ],
      ['the user, through a variable', variable('request.userInfo.username'), 'field'],
      ['any variable', variable('request.name', 'dyn(variables)["v" + ""] == "a"'), 'field'],
      ['the name, in an audit annotation', annotation('string(object.metadata.name)'), 'field'],
      [
        'a key from the Pod',
        {
          attestors: [
            {
              name: 'a',
              cosign: {
                key: { expression: 'string(object.metadata.annotations.key)' },
                ctlog: { insecureIgnoreTlog: true },
              },
            },
          ],
        },
        'field',
      ],
      ['the time', variable('string(time.now())'), 'outside'],
      ["the namespace's labels", validating('has(namespaceObject.metadata.labels)'), 'outside'],
      [
        'the cluster',
        validating('has(resource.Get("v1", "configmaps", "a", "b").data)'),
        'outside',
      ],
      [
        'images in annotations',
        extractor('[string(object.metadata.annotations.image)]'),
        'extractor',
      ],
      [
        'only some image volumes',
        extractor(
          'object.spec.?volumes.orValue([]).filter(v, v.name == "a").map(v, v.image.reference)',
        ),
        'extractor',
      ],
      [
        'what may be missing, in a condition that only the functions know',
        withCondition('namespaceObject.metadata.labels.a == "b"'),
        'match-condition',
      ],
    ],
    firstOfEach((row) => String(row.at(-1))),
  )('if it reads %s', async (_, spec, reason) => {
    expect(await summarize([imagePolicy(spec)], WITH_API)).toBe(`p: ${reason}`)
  })

  const images = { images: ['example.com/*'] }
  testVariants<[string, object, string, string]>(
    [
      ['fewer images', images, `images.containers.all(i, ${VERIFIES})`, 'p'],
      ['no images', images, `images.containers.exists(i, ${VERIFIES})`, 'p: exception'],
      ['another first image', images, 'images.containers[0] != "a"', 'p: exception'],
      [
        'more allowed',
        { allowedValues: ['a'] },
        'request.namespace in exceptions.allowedValues',
        'p',
      ],
      [
        'more forbidden',
        { allowedValues: ['a'] },
        '!(request.namespace in exceptions.allowedValues)',
        'p: exception',
      ],
      [
        'nothing to judge',
        withCondition('has(object.metadata.labels)'),
        'images.containers[0] != "a"',
        'p',
      ],
    ],
    firstOfEach((row) => String(row.at(-1))),
  )('only if an exception that leaves %s can fail it', async (_, spec, expression, expected) => {
    expect(await summarize([imagePolicy(validating(expression)), exception(spec)])).toBe(expected)
  })

  test('never by asking the authorizer, whose answer a refresh cannot know', async () => {
    const policy = imagePolicy(withCondition('authorizer.path("/a").check("get").allowed()'))
    await expect(summarize([policy])).rejects.toThrow('authorizer is not available')
  })
})

describe('the hash of a list', () => {
  const policy = signedBy(KEY)

  test.each<[string, object[], Settings, boolean]>([
    ['another key', [signedBy(`${KEY}-2`)], {}, true],
  ])('changes or not with %s', async (_, documents, settings, changes) => {
    expect((await hashOf(documents, settings)) !== (await hashOf([policy]))).toBe(changes)
  })
})

test.each<[string, string | undefined]>([
  ['a@sha256:1', 'shop 1=a@sha256:1 0= 0='],
  ['a,b', undefined],
  ['a 0=', undefined],
  ['', undefined],
])('a Pod with the image %j has the entry %j', (image, expected) => {
  expect(toEntryName('shop', { containers: [{ image }] })).toBe(expected)
})
