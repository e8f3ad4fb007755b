import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { toLambdaHandler } from '#functions/runtimes/lambda/handler.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { hashOf } from '#test/fakes/review.ts'
import { createWorld, policyText, requestFor } from '#test/fakes/world.ts'
import { type Bench, measure, print } from './measure.ts'

const TOKEN = 'a'.repeat(32)
const COUNTS = [10, 50, 250]
/** The slowdown allowed for five times the policies: linear, with half as much again for noise. */
const MAX_GROWTH = 7.5

const CONTAINERS =
  'object.spec.containers + object.spec.?initContainers.orValue([]) + object.spec.?ephemeralContainers.orValue([])'

/** The usual forms of Pod policies. Seven of the ten visit every container. */
const CHECKS = [
  'variables.containers.all(c, c.?securityContext.?privileged.orValue(false) == false)',
  'variables.containers.all(c, has(c.resources.limits) && has(c.resources.limits.memory))',
  "variables.containers.all(c, c.image.contains(':') && !c.image.endsWith(':latest'))",
  'variables.containers.all(c, c.?ports.orValue([]).all(p, p.?hostPort.orValue(0) == 0))',
  "variables.containers.all(c, 'ALL' in c.?securityContext.?capabilities.?drop.orValue([]))",
  "variables.containers.all(c, c.name.matches('^[a-z][a-z0-9-]*$'))",
  "variables.containers.all(c, quantity(c.resources.limits.memory).isLessThan(quantity('2Gi')))",
  "object.metadata.?labels[?'app'].orValue('') != ''",
  'object.spec.?volumes.orValue([]).all(v, !has(v.hostPath))',
  '!has(object.spec.hostNetwork) && !has(object.spec.hostPID) && !has(object.spec.hostIPC)',
]

const configure = (fields: string) => ({
  patchType: 'ApplyConfiguration',
  applyConfiguration: { expression: `Object{${fields}}` },
})
const inContainers = (fields: string) =>
  configure(
    `spec: Object.spec{containers: object.spec.containers.map(c, Object.spec.containers{name: c.name, ${fields}})}`,
  )
const add = (path: string, value: string) => ({
  patchType: 'JSONPatch',
  jsonPatch: { expression: `[JSONPatch{op: 'add', path: '${path}', value: ${value}}]` },
})

/** The usual forms of mutations. Each changes the Pod, which does not grow with their number. */
const MUTATIONS = [
  (n: number) => inContainers(`image: 'cache${n}.example.com/' + c.image.split('/')[1]`),
  (n: number) => inContainers(`env: [Object.spec.containers.env{name: 'REGION', value: 'r${n}'}]`),
  (n: number) =>
    inContainers(`resources: Object.spec.containers.resources{requests: {'cpu': '${n}m'}}`),
  (n: number) => configure(`metadata: Object.metadata{labels: {'team': 't${n}'}}`),
  (n: number) =>
    configure(`spec: Object.spec{securityContext: Object.spec.securityContext{fsGroup: ${n}}}`),
  (n: number) => add('/spec/imagePullSecrets', `[{'name': 's${n}'}]`),
  (n: number) => add('/spec/tolerations', `[{'key': 'k${n}', 'operator': 'Exists'}]`),
  (n: number) => add('/spec/nodeSelector', `{'pool': 'p${n}'}`),
  (n: number) => add('/spec/terminationGracePeriodSeconds', `${n}`),
  (n: number) => add('/metadata/annotations', `{'owner': 'o${n}'}`),
]

/** `target` says how many sealed validates a Pod may cost under how many policies. */
const KINDS = {
  validating: {
    kind: 'ValidatingPolicy',
    route: 'vpol/validate',
    target: { policies: 50, ratio: 10 },
    getSpec: (n: number) => ({
      variables: [{ name: 'containers', expression: CONTAINERS }],
      validations: [{ expression: CHECKS[n % CHECKS.length] }],
    }),
  },
  mutating: {
    kind: 'MutatingPolicy',
    route: 'mpol/mutate',
    target: { policies: 10, ratio: 5 },
    getSpec: (n: number) => ({ mutations: [MUTATIONS[n % MUTATIONS.length]!(n)] }),
  },
}

function toText(kind: string, index: number, spec: object): string {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind,
    metadata: { name: `check-${index}` },
    spec: { matchConstraints: { resourceRules: [rule] }, ...spec },
  })
}

function podOf(images: readonly string[]): JsonObject {
  const containers = images.map((image, index) => ({
    name: `c${index}`,
    image,
    ports: [{ containerPort: 8080 + index }],
    resources: { limits: { memory: '256Mi' } },
    securityContext: { capabilities: { drop: ['ALL'] } },
  }))
  const metadata = { name: 'web', namespace: 'shop', labels: { app: 'web' } }
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers } }
}

/** Gives the function that prepares one review for the Lambda handler of these policies. */
async function startFunction(texts: readonly string[], registry: string) {
  const { policies, errors } = await loadPolicies(texts.map((text, i) => ({ name: `${i}`, text })))
  if (errors.length > 0) throw new Error(JSON.stringify(errors))
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [registry] },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
  })
  const env = { SEAL: 'A'.repeat(44) }
  const log = (line: object) => JSON.stringify(line)
  const platform = { env, log, fetch, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
  const deployment = await createDeployment(config, policies)
  const handler = toLambdaHandler(createApp(deployment, platform, ALL_PHASES))
  const hashes = await getUrlHashes(deployment)
  return (route: string, object: JsonObject) => {
    const request = requestFor(object)
    const event = {
      version: '2.0',
      rawPath: `/v1/prod/${TOKEN}/${route}/${hashes}`,
      rawQueryString: 'timeout=5s',
      headers: { 'content-type': 'application/json' },
      requestContext: { stage: '$default', http: { method: 'POST', sourceIp: '203.0.113.1' } },
      body: JSON.stringify({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', request }),
    }
    return async () => {
      const { body } = await handler(event, {})
      if (!body.includes('"allowed":true')) throw new Error(body)
      return body
    }
  }
}

/** Prints what a warm function spends on a Pod under policies of a kind. False if a target is missed. */
export async function printPolicies(which: keyof typeof KINDS): Promise<boolean> {
  const { kind, route, target, getSpec } = KINDS[which]
  const title = kind.replace(/y$/, 'ies')
  const world = await createWorld()
  try {
    const { host } = world.registry
    const images = await Promise.all([0, 1, 2].map((i) => world.push(`app-${i}`, ['release'])))
    const pod = podOf(images.map(({ pinned }) => pinned))
    const signed = await startFunction([policyText(world.keys)], host)
    const benches: Bench[] = []
    for (const count of COUNTS) {
      const texts = Array.from({ length: count }, (_, i) => toText(kind, i, getSpec(i)))
      const names = texts.map((_, i) => `check-${i}`).join('/')
      const run = (await startFunction(texts, host))(`${route}/${names}`, pod)
      benches.push({ name: `${count} ${title}`, run, runs: 10_000 / count })
    }
    const { response } = JSON.parse(await signed('ivpol/mutate/signed', pod)())
    const sealed = applyPatch(pod, JSON.parse(atob(response.patch)))
    const run = signed('ivpol/validate/signed', sealed)
    const rows = await measure({ name: 'baseline: a sealed validate', run, runs: 1000 }, benches)
    print(`${title}, CPU of the Lambda handler for a Pod of 3 containers`, rows)
    const ratioOf = (count: number) =>
      rows.find(({ name }) => name.startsWith(`${count} `))?.ratio ?? Number.NaN
    const ratio = ratioOf(target.policies)
    const isMet = ratio <= target.ratio && ratioOf(250) <= ratioOf(50) * MAX_GROWTH
    console.log(
      `  ${isMet ? 'met' : 'missed'}: ${target.policies} policies within ×${target.ratio}, and linear in the policies`,
    )
    return isMet
  } finally {
    await world.close()
  }
}
