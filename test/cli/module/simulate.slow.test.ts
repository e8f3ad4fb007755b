import { expect, test } from 'vitest'
import {
  type ManifestInput,
  type SimulateOptions,
  simulate,
  type WebhookFunction,
} from '#cli/module/countersign.ts'

const POD =
  'apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: "registry.example.com/a:1"}]}\n'
const RULE = '{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}'
const HOOK = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: mesh}
webhooks:
  - name: a.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {namespace: mesh, name: a}}
    rules: [${RULE}]
`
const imagePolicy = (expression: string, pins = false) => `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: {name: images}
spec:
  validationActions: [Deny]
  validationConfigurations: {mutateDigest: ${pins}, verifyDigest: false, required: false}
  matchImageReferences: [{glob: "*"}]
  matchConstraints: {resourceRules: [${RULE}]}
  attestors: []
  validations: [{expression: "${expression}"}]
`
const validatingPolicy = (
  expression: string,
  kind = 'ValidatingPolicy',
) => `apiVersion: policies.kyverno.io/v1
kind: ${kind}
metadata: {name: images}
spec:
  validationActions: [Deny]
  matchConstraints: {resourceRules: [${RULE}]}
  validations: [{expression: "${expression}"}]
`
const reviewing =
  (response: object): WebhookFunction =>
  async ({ request: { uid }, ...type }) => ({ ...type, response: { uid, ...response } })
const answered = (answer: unknown, more: SimulateOptions = {}) =>
  simulate(POD, { with: HOOK, answers: { '*': answer as never }, ...more })

test.each<[string, SimulateOptions['answers'], string]>([
  ['no answer', undefined, 'undecided'],
  ['a word', { '*': 'allow' }, 'admitted'],
  ['a name beside *', { '*': 'allow', 'a.example.com': [{ allowed: false }] }, 'refused'],
  ['a function that denies', { '*': () => 'deny' }, 'refused'],
  ['a whole review', { '*': reviewing({ allowed: true }) }, 'admitted'],
  ['a review without allowed', { '*': reviewing({}) }, 'refused'],
  ['a review with another uid', { '*': reviewing({ allowed: true, uid: 'x' }) }, 'refused'],
  [
    'a review without a response',
    { '*': ({ apiVersion, kind }) => ({ apiVersion, kind }) },
    'refused',
  ],
])('%s gives the verdict of an API server, as plain JSON', async (_, answers, verdict) => {
  const report = await simulate(POD, { with: HOOK, answers })
  expect(report).toMatchObject({ verdict, faults: [] })
  expect(report).toStrictEqual(JSON.parse(JSON.stringify(report)))
})

test('a function changes the object by its patch alone', async () => {
  const answer: WebhookFunction = ({ request }) => {
    request.object!.spec = null
    return { patch: [{ op: 'add', path: '/spec/terminationGracePeriodSeconds', value: 2n ** 60n }] }
  }
  const { requests } = await answered(answer)
  expect(requests[0]?.object?.spec).toMatchObject({
    containers: [{ name: 'a' }],
    terminationGracePeriodSeconds: 2 ** 60,
  })
})

test.each(['Mutating', 'Validating'])(
  'Ignore does not forgive a %s function that throws',
  async (phase) => {
    const bug = new Error('bug')
    const lenient = `${HOOK.replace('Mutating', phase)}    failurePolicy: Ignore`
    await expect(answered(() => Promise.reject(bug), { with: lenient })).rejects.toBe(bug)
  },
)

test('a signal ends the wait for a function', async () => {
  const controller = new AbortController()
  const never = () => new Promise(() => controller.abort('stop'))
  await expect(answered(never, { signal: controller.signal })).rejects.toBe('stop')
})

test.each<[SimulateOptions, object]>([
  [
    { user: 'alice', namespace: 'shop', dryRun: true },
    { user: { username: 'alice' }, namespace: 'shop', dryRun: true },
  ],
  [{ old: POD }, { operation: 'UPDATE' }],
  [
    { patch: { metadata: { labels: { a: 'b' } } } },
    { object: { metadata: { labels: { a: 'b' } } } },
  ],
  [{ subresource: 'exec', body: { command: ['sh'] } }, { operation: 'CONNECT' }],
  [{ complete: true, namespace: 'shop' }, { status: { code: 404 } }],
])('%j shapes the request', async (options, request) => {
  expect((await simulate(POD, options)).requests).toMatchObject([request])
})

test.each<[string, ManifestInput, SimulateOptions, string, number]>([
  ['an image policy that holds', POD, { with: imagePolicy('true') }, 'admitted', 0],
  ['an image policy that fails', POD, { with: imagePolicy('false') }, 'refused', 0],
  ['an image policy among the manifests', `${POD}---\n${imagePolicy('false')}`, {}, 'refused', 0],
  [
    'an image policy that needs a registry',
    POD,
    { with: imagePolicy('true', true) },
    'undecided',
    0,
  ],
  ['an image policy that does not compile', POD, { with: imagePolicy('nope') }, 'undecided', 1],
  ['an image policy among the old objects', POD, { old: imagePolicy('false') }, 'undecided', 1],
  [
    'an image policy with a misspelled kind',
    POD,
    { with: imagePolicy('false').replace('Validating', 'Validation') },
    'undecided',
    1,
  ],
  [
    'an image policy with a wrong group',
    POD,
    { with: imagePolicy('false').replace('policies.', '') },
    'undecided',
    1,
  ],
  ['a ValidatingPolicy that holds', POD, { with: validatingPolicy('true') }, 'admitted', 0],
  ['a ValidatingPolicy that fails', POD, { with: validatingPolicy('false') }, 'refused', 0],
  [
    'a namespaced one',
    POD,
    { with: validatingPolicy('false', 'NamespacedValidatingPolicy') },
    'refused',
    0,
  ],
  [
    'one named as an image policy',
    POD,
    { with: [validatingPolicy('false'), imagePolicy('true')] },
    'refused',
    0,
  ],
  [
    'one beside a policy that needs a registry',
    POD,
    { with: [validatingPolicy('false'), imagePolicy('true', true)] },
    'undecided',
    0,
  ],
  ['nothing to submit', imagePolicy('true'), {}, 'undecided', 1],
  ['text that is no manifest', [POD, 'pod.yaml'], {}, 'undecided', 1],
  ['an unknown kind', [POD, POD.replace('Pod', 'Pot')], {}, 'undecided', 1],
])('%s counts, even if * allows', async (_, manifests, options, verdict, errors) => {
  const report = await simulate(manifests, { ...options, answers: { '*': 'allow' } })
  expect([report.verdict, report.faults.length]).toEqual([verdict, errors])
})

test.each<[string, object]>([
  ['unknown option "policies"', { policies: HOOK }],
  ['no webhook is named "b": expected one of *, a.example.com', { answers: { b: 'deny' } }],
  ['answers["*"]: expected a map, or allow', { answers: { '*': 'alow' } }],
  ['unknown field "alowed"', { answers: { '*': () => ({ alowed: false }) } }],
  ['allowed: expected true or false', { answers: { '*': () => ({ allowed: undefined }) } }],
  ['an answer or an AdmissionReview, got undefined', { answers: { '*': () => {} } }],
  ['patchType merge needs patch', { patchType: 'merge' }],
  ['a CONNECT needs a subresource', { operation: 'CONNECT' }],
])('a TypeError says: %s', async (message, options) => {
  await expect(simulate(POD, { with: HOOK, ...options })).rejects.toMatchObject({
    name: 'TypeError',
    message: expect.stringContaining(message),
  })
})

test('an empty text is no cluster that admits everything', async () => {
  const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } }
  expect(await simulate(map, { with: '' })).toMatchObject({
    verdict: 'undecided',
    faults: [{ message: 'with is empty' }],
  })
})
