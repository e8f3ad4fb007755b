import { expect, test } from 'vitest'
import { URL_HASH_SUFFIX } from '#shared/policy/types.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import {
  ALL,
  blockList,
  defaultDeny,
  generate,
  getNames,
  scan,
  signer,
  timeout,
} from './default-deny-fixtures.ts'
import { exempting } from './verified-list/filter-setup.ts'

const AUDIT = { validationActions: ['Audit'] }
const NO_LIST = { replacements: undefined }

const selecting = (matchLabels: object) => ({
  matchConstraints: { ...defaultDeny().spec.matchConstraints, namespaceSelector: { matchLabels } },
})
const inNamespace = (name: string) => selecting({ 'kubernetes.io/metadata.name': name })

const findOwn = (webhooks: Webhook[]) => webhooks.find((each) => getNames(each).includes('deny'))

test.each<[string, object, object[], number]>([
  ['that of its slowest signer', {}, [signer('a'), signer('b', timeout(25))], 25],
  ["the cluster's, if its own is shorter and a signer has none", timeout(3), [signer('a')], 10],
  ['its own, if that is the longest', timeout(20), [signer('a', timeout(15))], 20],
  ['not that of a scan', {}, [signer('a'), scan('b', timeout(25))], 10],
  ['not that of a signer on trial', {}, [signer('a', { ...timeout(25), ...AUDIT })], 10],
  [
    'not that of a signer in another namespace',
    inNamespace('a'),
    [signer('a', { ...timeout(25), ...inNamespace('b') })],
    10,
  ],
  [
    'that of its slowest signer on trial too',
    { ...AUDIT, ...timeout(3) },
    [signer('a', timeout(8))],
    8,
  ],
])('the timeout of a default-deny policy is %s', async (_, spec, others, seconds) => {
  const pinning = { validationConfigurations: { required: true } }
  const documents = [defaultDeny({ ...pinning, ...spec }), ...others]
  const { mutating, validating } = await generate(documents, NO_LIST)
  const found = [mutating, validating].map(({ webhooks }) => findOwn(webhooks)?.timeoutSeconds)
  expect(found).toEqual([seconds, seconds])
})

test("a trial of default deny leaves a slow signer's twin its time", async () => {
  const cluster = { replacements: { tags: true }, kubernetes: '1.36' }
  const documents = [defaultDeny(AUDIT), signer('p', timeout(30)), exempting(['r.io/*'])]
  const { pinning, validating } = await generate(documents, cluster)
  const twin = pinning?.webhooks.find(({ name }) => name.startsWith('twin-'))
  expect([findOwn(validating.webhooks)?.timeoutSeconds, twin?.timeoutSeconds]).toEqual([10, 11])
})

test.each<[string, object, string]>([
  ['no signer', {}, 'deny'],
  ['a signer whose selector only a webhook can apply', selecting({ a: 'b' }), 'deny+signers~+a'],
])("a trial's URL names %s", async (_, spec, names) => {
  const documents = [defaultDeny({ ...AUDIT, ...spec }), signer('a', spec)]
  const { validating } = await generate(documents, NO_LIST)
  expect(getNames(findOwn(validating.webhooks)!)).toBe(names.replace('~', URL_HASH_SUFFIX))
})

const BARE = { matchConditions: [] }
const OPEN = { failurePolicy: 'Ignore' }

test.each<[string, object[], object, string]>([
  ['without the verified list they stay', [defaultDeny(), ...ALL], NO_LIST, 'a+b+c+deny+s'],
  [
    'a block list without match conditions leaves too',
    [defaultDeny(BARE), signer('a', BARE), blockList('b', BARE)],
    {},
    'a+deny b',
  ],
  [
    "one stays whose `required` needs a signer's policy",
    [
      defaultDeny(BARE),
      signer('a', BARE),
      blockList('b', { ...BARE, validationConfigurations: {} }),
    ],
    {},
    'a+b+deny',
  ],
  [
    'policies that fail open stay',
    [defaultDeny(OPEN), signer('a', OPEN), blockList('b', OPEN)],
    {},
    'a+b+deny',
  ],
])('the webhook of default deny: %s', async (_, documents, cluster, groups) => {
  const { validating } = await generate(documents, cluster)
  expect(validating.webhooks.map(getNames).sort().join(' ')).toBe(groups)
})
