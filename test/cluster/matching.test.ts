import { beforeAll, expect, test } from 'vitest'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { waitForCrds } from './parts/crds.ts'
import { type DrawnRequest, drawConstraints, drawRequest } from './parts/matching/draw.ts'
import { locate, NAMESPACES, RESOURCES, STORED, WIDGETS } from './parts/matching/resources.ts'
import { describeCluster, stage } from './parts/suite.ts'

const ADMISSION = '/apis/admissionregistration.k8s.io/v1'

/** Resources in several versions, and Namespaces, have the most ways to be matched wrongly. */
const SUBJECTS = [
  ...RESOURCES,
  ...RESOURCES.filter((each) => each.apiVersions.length > 1 || each === NAMESPACES),
]
const POLICIES_PER_SUBJECT = 10
const REQUESTS_PER_SUBJECT = 16
const SENDERS = 4

/** The API server drops the warnings of a response beyond this many characters. */
const MAX_WARNING_CHARS = 4096

/** Fails for the drawn requests alone, and says in which version it has seen the object. */
const toValidations = (name: string) => [
  {
    expression: "!request.userInfo.username.startsWith('drawn-')",
    messageExpression: `'<${name} ' + (object == null ? oldObject : object).apiVersion + '>'`,
  },
]

const listFailures = (text: string) => [...new Set(text.match(/<p\d+ [^>]*>/g))].sort()

function toPolicy(name: string, matchConstraints: object) {
  const autogen = { podControllers: { controllers: [] } }
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ValidatingPolicy',
    metadata: { name },
    spec: { matchConstraints, validations: toValidations(name), autogen },
  }
}

type Policy = ReturnType<typeof toPolicy>

/** Draws again where the loader refuses the constraints. */
async function drawPolicies(random: Random): Promise<Policy[]> {
  const policies: Policy[] = []
  let refused = 0
  for (const subject of SUBJECTS) {
    const wanted = policies.length + POLICIES_PER_SUBJECT
    while (policies.length < wanted) {
      const policy = toPolicy(`p${policies.length}`, drawConstraints(random, subject))
      const { errors } = await loadPolicies([{ name: 'a.yaml', text: JSON.stringify(policy) }])
      if (errors.length === 0) policies.push(policy)
      else
        expect(++refused, JSON.stringify(errors)).toBeLessThan(
          SUBJECTS.length * POLICIES_PER_SUBJECT,
        )
    }
  }
  return policies
}

let sent = 0

/** Each request has a user of its own, by which the calls of the webhooks are told apart. */
async function send([method, path, body]: DrawnRequest) {
  const user = `drawn-${sent++}`
  const headers = { 'impersonate-user': user, 'impersonate-group': 'system:masters' }
  return { user, ...(await stage.plane.send(method, path, body, undefined, headers)) }
}

/** The native policies only warn, so that the webhooks get the same request after them. */
async function installNative(policies: readonly Policy[], seed: number): Promise<void> {
  const { api } = stage.plane
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'] }
  const last = toPolicy(`last-${seed}`, { resourceRules: [{ ...rule, resources: ['configmaps'] }] })
  for (const kind of ['validatingadmissionpolicybindings', 'validatingadmissionpolicies'])
    await stage.plane.send('DELETE', `${ADMISSION}/${kind}`)
  for (const { metadata, spec } of [...policies, last]) {
    const { matchConstraints, validations } = spec
    const policy = { metadata, spec: { matchConstraints, validations } }
    await api('POST', `${ADMISSION}/validatingadmissionpolicies`, policy)
    const binding = { metadata, spec: { policyName: metadata.name, validationActions: ['Warn'] } }
    await api('POST', `${ADMISSION}/validatingadmissionpolicybindings`, binding)
  }
  const path = '/api/v1/namespaces/web/configmaps?dryRun=All'
  await expect
    .poll(async () => (await send(['POST', path, { metadata: { name: 'a' } }])).warnings.join())
    .toContain(`<last-${seed} `)
}

/** Sends a request, and lists the native policies and the ValidatingPolicies that it fails. */
async function compare(request: DrawnRequest) {
  const start = stage.functions.calls.length
  const { user, code, text, warnings } = await send(request)
  // A creation may find its name taken, and an exec finds no node, both after admission.
  expect(`${code} ${text}`, request.join(' ')).toMatch(
    /^(20[01]|409) |denied the request|does not have a host|Upgrade request required/,
  )
  expect(warnings.join('').length).toBeLessThan(MAX_WARNING_CHARS - 256)
  const answers = stage.functions.calls
    .slice(start)
    .filter((call) => stringAt(Object(call.request), 'userInfo', 'username') === user)
    .flatMap(({ response }) => objectsAt(Object(response), 'status', 'details', 'causes'))
    .map((cause) => stringAt(cause, 'message'))
  return { request, native: listFailures(warnings.join()), ours: listFailures(answers.join()) }
}

describeCluster('matchConstraints', () => {
  beforeAll(async () => {
    const { api } = stage.plane
    await api('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', WIDGETS)
    await waitForCrds(api)
    for (const [name, labels] of Object.entries(STORED)) {
      await stage.namespace(name)
      await api('PATCH', `/api/v1/namespaces/${name}`, { metadata: { labels } })
    }
    for (const resource of RESOURCES.filter((each) => each !== NAMESPACES)) {
      const apiVersion = resource.apiVersions.at(-1)!
      for (const namespace of resource.isNamespaced ? Object.keys(STORED) : [''])
        for (const [name, labels] of Object.entries(STORED)) {
          const object = { ...resource.makeBody(apiVersion, namespace), metadata: { name, labels } }
          await api('POST', locate(resource, apiVersion, namespace), object)
        }
    }
  })

  test.each(listSeeds(2, 1))(
    'select the same requests, in the same versions, as in a ValidatingAdmissionPolicy (seed %i)',
    async (seed) => {
      const random = new Random(seed)
      const policies = await drawPolicies(random)
      await stage.install({ policies })
      await installNative(policies, seed)
      const requests = SUBJECTS.flatMap((subject) =>
        Array.from({ length: REQUESTS_PER_SUBJECT }, () => drawRequest(random, subject)),
      ).values()
      const results: Awaited<ReturnType<typeof compare>>[] = []
      await Promise.all(
        Array.from({ length: SENDERS }, async () => {
          for (const request of requests) results.push(await compare(request))
        }),
      )
      const differences = results.flatMap(({ request, native, ours }) =>
        policies.flatMap(({ metadata: { name }, spec }) => {
          const [wanted, got] = [native, ours].map((all) =>
            all.filter((each) => each.startsWith(`<${name} `)).join(),
          )
          return wanted === got
            ? []
            : JSON.stringify({ native: wanted, ours: got, request, ...spec.matchConstraints })
        }),
      )
      expect(differences.slice(0, 5), `${differences.length} differences`).toEqual([])
      const matched = new Set(
        results.flatMap(({ native }) => native.map((each) => each.split(' ')[0])),
      )
      expect(matched.size).toBeGreaterThan(policies.length / 2)
    },
  )
})
