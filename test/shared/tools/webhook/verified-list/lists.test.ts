import { describe, expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { policyKey } from '#shared/policy/types.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { toEntryName } from '#shared/tools/webhook/verified-list/names.ts'
import { hash } from '#test/cli/config/parse-setup.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { firstOfEach, oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE, policyDocument } from '../policies.ts'
import { imagePolicy, type Settings, subjectOf, withCondition } from './setup.ts'

/** The lists by their policies, and then the obstacles with their reasons. */
async function summarize(documents: readonly (object | string)[], settings?: Settings) {
  const { lists, obstacles } = await findVerifiedLists(await subjectOf(documents, settings))
  return [
    ...lists.map(({ policies }) => policies.map(policyKey).join('+')),
    ...obstacles.map(({ policy, reason }) => `${policyKey(policy)}: ${reason}`),
  ].join(', ')
}

const validating = (expression: string) => ({ validations: [{ expression }] })
const variable = (expression: string, used = 'variables.v == "a"') => ({
  variables: [{ name: 'v', expression }],
  ...validating(used),
})
const extractor = (expression: string) => ({ images: [{ name: 'more', expression }] })
const annotation = (valueExpression: string) => ({
  auditAnnotations: [{ key: 'k', valueExpression }],
})
const rules = (rule: object) => ({
  matchConstraints: { resourceRules: [{ ...POD_RULE, ...rule }] },
})
const exception = (spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'e', namespace: 'default' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'p' }], ...spec },
})
const VERIFIES = 'verifyImageSignatures(i, []) > 0'
const KEY = 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/images'
const WITH_API = { cluster: { api: { server: 'https://api.test', tokenEnv: 'READ' } } }
const READS_LABELS = validating('has(object.metadata.labels)')

describe('a webhook has a list', () => {
  test.each(['Audit', 'Deny'] as const)("for init's policy under %s", async (action) => {
    const policy = renderPolicy({ action, kmsKey: KEY })
    expect(await summarize([policy])).toBe('signed-images')
  })

  testVariants(['key', 'keyless', 'notary', 'github', 'attestation'])(
    'for the example %s',
    async (name) => {
      const { deployment } = await loadDeployment(`examples/${name}/countersign.yaml`, () => {})
      const cluster = { ...deployment.config.clusters[0]!, replacements: { validHours: 1 } }
      const found = await findVerifiedLists({ deployment, cluster, hash: nodeHash })
      expect([found.lists.length, found.obstacles]).toEqual([1, []])
    },
  )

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

  testVariants(
    [
      "object.spec.containers[0].name == 'a'",
      "object.spec.containers.filter(c, true)[0].name == 'a'",
      "(request.namespace == 'a' ? object : {'metadata': {}}).metadata.name == 'a'",
      "cel.bind(o, object, o.metadata.name == 'a')",
      "object.metadata.all(k, k != 'labels')",
      "object.metadata.all(k, v, v != 'a')",
      "'labels' in object.metadata",
      'request.namespace in object.metadata',
      'size(object.metadata) > 3',
      "{'a': object}.a.metadata.name == 'a'",
      'optional.of(object).optMap(o, o.metadata.name).hasValue()',
      "optional.none().orValue(object).metadata.name == 'a'",
      'size(object.spec.containers.distinct()) == 1',
      'object.spec.containers == object.spec.initContainers',
      'object.spec.containers[0] in object.spec.initContainers',
      "object.spec.containers.sortBy(c, string(c.name))[0].image == 'a'",
      "object.spec.containers.transformMap(i, c, c)[0].name == 'a'",
      "[object.spec.containers].flatten()[0].name == 'a'",
      "([dyn({'name': 'a'})] + object.spec.containers).all(c, c.name == 'a')",
      "[1].all(object, .object.metadata.name == 'a')",
      'object.?spec.?hostPID.orValue(false) == false',
      "dyn(request).name == 'a'",
      'true || request.dryRun',
      '[1].all(namespaceObject, has(.namespaceObject.metadata.labels))',
    ],
    oneIn(6),
  )('however it reaches what the list lacks: %s', async (expression) => {
    const found = await summarize([imagePolicy(validating(expression))], WITH_API)
    expect(found).toMatch(/^p: (field|outside)$/)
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

  const other = (spec: Record<string, unknown> = {}) =>
    policyDocument({ name: 'v', isValidating: true, spec })
  const ownTimeout = { webhookConfiguration: { timeoutSeconds: 5 } }
  testVariants<[string, object[], Settings, string]>(
    [
      ['with which it shares a webhook', [imagePolicy(READS_LABELS, 'q')], {}, 'q: field'],
      [
        'with a webhook of its own',
        [imagePolicy({ ...READS_LABELS, ...ownTimeout }, 'q')],
        {},
        'p, q: field',
      ],
      [
        'that fails open, and still denies while a registry is down',
        [imagePolicy({ ...READS_LABELS, failurePolicy: 'Ignore' }, 'q')],
        {},
        'p, q: field',
      ],
      [
        'that denies behind an open webhook',
        [imagePolicy({ ...READS_LABELS, ...ownTimeout }, 'q')],
        { cluster: { webhooks: { forceIgnore: true } } },
        'p, q: field',
      ],
      ['on trial', [imagePolicy({ ...READS_LABELS, validationActions: ['Audit'] }, 'q')], {}, 'p'],
      [
        'about other objects',
        [
          imagePolicy(
            { ...READS_LABELS, ...rules({ resources: ['replicationcontrollers'] }) },
            'q',
          ),
        ],
        {},
        'p',
      ],
      [
        'about all subresources',
        [imagePolicy(rules({ resources: ['pods/*'] }), 'q')],
        {},
        'p+q, q: binding',
      ],
      ['of a namespace', [policyDocument({ namespace: 'shop' })], {}, 'p, shop/p'],
      ['that validates Pods', [other()], {}, 'p'],
      [
        'that validates Pods by their namespace',
        [other(validating("namespaceObject.metadata.name != 'a'"))],
        { cluster: { api: { server: 'https://127.0.0.1', tokenEnv: 'A' } } },
        'p, v: validating-policy',
      ],
      ['that validates Pods and fails open', [other({ failurePolicy: 'Ignore' })], {}, 'p'],
      ['that validates Secrets', [other(rules({ resources: ['secrets'] }))], {}, 'p'],
      ['that mutates Pods', [tracing('m')], {}, 'p, m: mutating-policy'],
      ['for image reviews', [], { cluster: { imageReview: true } }, 'p, p: image-review'],
      ['of another cluster', [other()], { cluster: { policies: ['p'] } }, 'p'],
    ],
    oneIn(3),
  )('or not, beside a good one: a policy %s', async (_, documents, settings, expected) => {
    expect(await summarize([imagePolicy(), ...documents], settings)).toBe(expected)
  })

  test('never by asking the authorizer, whose answer a refresh cannot know', async () => {
    const policy = imagePolicy(withCondition('authorizer.path("/a").check("get").allowed()'))
    await expect(summarize([policy])).rejects.toThrow('authorizer is not available')
  })
})

describe('the hash of a list', () => {
  const hashOf = async (documents: object[], settings?: Settings) =>
    (await findVerifiedLists(await subjectOf(documents, settings))).lists[0]!.hash
  const signedBy = (kms: string) =>
    imagePolicy({
      attestors: [{ name: 'a', cosign: { key: { kms }, ctlog: { insecureIgnoreTlog: true } } }],
    })
  const [policy, apart] = [signedBy(KEY), policyDocument({ name: 'v', isValidating: true })]

  test.each<[string, object[], Settings, boolean]>([
    ['another key', [signedBy(`${KEY}-2`)], {}, true],
    ['a second policy in the webhook', [policy, imagePolicy({}, 'q')], {}, true],
    ['an exception that the condition repeats', [policy, exception({ images: ['a/*'] })], {}, true],
    ['any other exception', [policy, exception({ allowedValues: ['a'] })], {}, false],
    ['the allowed registries', [policy], { config: { registries: { allow: ['a.test'] } } }, false],
    ['revocation checks', [policy], { config: { revocation: { mode: 'strict' } } }, true],
    ['a policy of another webhook', [policy, apart], {}, false],
    ['a new token', [policy], { cluster: { tokens: [hash('b')] } }, false],
    ['the mode', [policy], { cluster: { mode: 'audit' } }, false],
    ['validHours', [policy], { cluster: { replacements: { validHours: 2 } } }, false],
  ])('changes or not with %s', async (_, documents, settings, changes) => {
    expect((await hashOf(documents, settings)) !== (await hashOf([policy]))).toBe(changes)
  })

  test('stays for a policy of another webhook, also where a stale webhook would evaluate that', async () => {
    expect(await hashOf([policy, apart])).toBe(await hashOf([policy]))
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

test.each<[string, Settings, string]>([
  [
    'onMissing: deny',
    { config: { outcomes: { key: { secrets: [{ id: 'a', env: 'S' }] }, onMissing: 'deny' } } },
    'clusters[0].replacements: cannot be used with outcomes.onMissing: deny',
  ],
  [
    'no hours',
    { cluster: { replacements: { validHours: 0 } } },
    'clusters[0].replacements.validHours',
  ],
  [
    'a controller that has no list',
    {
      cluster: {
        replacements: undefined,
        controller: { server: 'https://api.test', tokenEnv: 'K', replacements: true },
      },
    },
    'clusters[0].controller.replacements: the cluster has no verified list to refresh',
  ],
])('a config with %s is refused', async (_, settings, message) => {
  await expect(subjectOf([imagePolicy()], settings)).rejects.toThrow(message)
})
