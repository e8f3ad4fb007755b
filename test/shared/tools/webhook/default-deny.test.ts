import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { URL_HASH_SUFFIX } from '#shared/policy/types.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { PEM } from '#test/shared/policy/documents.ts'
import { OPTIONS } from './generate-setup.ts'
import { exempting } from './verified-list/filter-setup.ts'
import { subjectOf } from './verified-list/setup.ts'

const DENY = { validationActions: ['Deny'] }
const AUDIT = { validationActions: ['Audit'] }
const NO_LIST = { replacements: undefined }

function change(text: string, name: string, spec: object) {
  const policy = parse(text)
  return { ...policy, metadata: { name }, spec: { ...policy.spec, ...DENY, ...spec } }
}

const defaultDeny = (spec: object = {}) => change(renderDefaultDeny(), 'deny', spec)
const signer = (name: string, spec: object = {}) =>
  change(renderPolicy({ publicKey: PEM, action: 'Deny' }), name, spec)
const forEvery = (test: string) => ({
  variables: [],
  validations: [{ expression: `images.map(name, images[name]).flatten().all(i, ${test})` }],
})
const scan = (name: string, spec: object = {}) =>
  signer(name, {
    attestations: [{ name: 'scan', intoto: { type: 'https://example.com/scan' } }],
    ...forEvery('verifyAttestationSignatures(i, attestations.scan, [attestors.project]) > 0'),
    ...spec,
  })
const blockList = (name: string, spec: object = {}) =>
  signer(name, {
    validationConfigurations: { required: false },
    ...forEvery('verifyImageSignatures(i, [attestors.project]) == 0'),
    ...spec,
  })
const timeout = (timeoutSeconds: number) => ({ webhookConfiguration: { timeoutSeconds } })
const selecting = (matchLabels: object) => ({
  matchConstraints: { ...defaultDeny().spec.matchConstraints, namespaceSelector: { matchLabels } },
})
const inNamespace = (name: string) => selecting({ 'kubernetes.io/metadata.name': name })

async function generate(documents: object[], cluster: object = {}) {
  const subject = await subjectOf(documents, { cluster })
  const { deployment, hash } = subject
  const options = toWebhookOptions(deployment, subject.cluster, hash, OPTIONS)
  const generated = await generateWebhooks(
    selectPolicies(deployment, subject.cluster, hash),
    options,
  )
  expect(generated.errors).toEqual([])
  return { subject, ...generated }
}

/** What a URL names between its phase and its hashes. */
function getNames({ clientConfig: { url = '' } }: Webhook): string {
  return url.split('/').slice(8, -1).join('+')
}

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
  ['that of its slowest signer on trial too', AUDIT, [signer('a', timeout(25))], 25],
])('the timeout of a default-deny policy is %s', async (_, spec, others, seconds) => {
  const pinning = { validationConfigurations: { required: true } }
  const documents = [defaultDeny({ ...pinning, ...spec }), ...others]
  const { mutating, validating } = await generate(documents, NO_LIST)
  const found = [mutating, validating].map(({ webhooks }) => findOwn(webhooks)?.timeoutSeconds)
  expect(found).toEqual([seconds, seconds])
})

test.each([
  ['exempt tags', {}],
  ['the digest map', { replacements: { tags: true }, kubernetes: '1.36' }],
])("a trial of default deny leaves a slow signer's twin for %s its time", async (_, cluster) => {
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

const ALL = [signer('a'), blockList('b'), blockList('c'), scan('s')]
const BARE = { matchConditions: [] }
const OPEN = { failurePolicy: 'Ignore' }

test.each<[string, object[], object, string]>([
  ['block lists and scans leave it', [defaultDeny(), ...ALL], {}, 'a+deny b+c s'],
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

async function findHash(documents: object[]) {
  const { lists } = await findVerifiedLists((await generate(documents, {})).subject)
  return lists.find(({ policies }) => policies.some(({ name }) => name === 'deny'))!.hash
}

test('the signers of other webhooks change that hash, and it does not grow with them', async () => {
  const apart = (names: string) => [
    defaultDeny(),
    ...[...names].map((it) => signer(it, timeout(5))),
  ]
  const hashes = await Promise.all(['a', 'b', 'abc'].map((names) => findHash(apart(names))))
  expect([new Set(hashes).size, hashes.map(({ length }) => length)]).toEqual([3, [32, 32, 32]])
})
