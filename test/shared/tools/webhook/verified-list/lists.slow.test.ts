import { describe, expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { hash } from '#test/cli/config/parse-setup.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE, policyDocument } from '../policies.ts'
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
import { imagePolicy, type Settings, subjectOf } from './setup.ts'

const rules = (rule: object) => ({
  matchConstraints: { resourceRules: [{ ...POD_RULE, ...rule }] },
})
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
})

describe('a policy stands in the way', () => {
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
})

describe('the hash of a list', () => {
  const [policy, apart] = [signedBy(KEY), policyDocument({ name: 'v', isValidating: true })]

  test.each<[string, object[], Settings, boolean]>([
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
