import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import type { KeyName, World } from '#test/fakes/world.ts'
import { keyAttestor } from '#test/shared/policy/documents.ts'
import { createChain } from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'

// Policies as `init` writes them, the real functions, and the model of the API server.

export const AUDIT = { validationActions: ['Audit'] }
/** What a default-deny policy has if it is copied from the first policy of a project. */
export const PINNING = { validationConfigurations: { required: true } }

export const by = (...keys: string[]) =>
  `verifyImageSignatures(i, [${keys.map((key) => `attestors.${key}`).join(', ')}])`

/** Validations that every matched image `i` has to pass. */
export function forEvery(...tests: string[]) {
  const validations = tests.map((test) => ({
    expression: `images.map(name, images[name]).flatten().all(i, ${test})`,
  }))
  return { variables: [], validations }
}

function change(text: string, name: string, spec: object) {
  const document = parse(text)
  return { ...document, metadata: { name }, spec: { ...document.spec, ...spec } }
}

export function createDocuments({ registry: { host }, keys }: World) {
  const attestors = Object.entries(keys).map(([name, data]) => keyAttestor(name, { data }))
  /** The policy for the repositories below `name`. */
  const signer = (name: string, key: KeyName, spec: object = {}) => {
    const images = [`${host}/${name}/*`]
    return change(renderPolicy({ publicKey: keys[key], images, action: 'Deny' }), name, spec)
  }
  const ofEveryImage = (name: string, spec: object) =>
    signer(name, 'release', { matchImageReferences: [{ glob: '*' }], ...spec })
  return {
    signer,
    /** A policy for the repositories below `shop` that knows every key by its name. */
    shopWith: (tests: string[], spec: object = {}) =>
      signer('shop', 'release', { attestors, ...forEvery(...tests), ...spec }),
    blockList: (key: KeyName, spec: object = {}) =>
      ofEveryImage('blocked', {
        attestors,
        validationConfigurations: { required: false },
        ...forEvery(`${by(key)} == 0`),
        ...spec,
      }),
    /** A policy that asks no registry. */
    byName: (test: string, spec: object = {}) =>
      ofEveryImage('by-name', {
        attestors,
        validationConfigurations: { required: false },
        ...forEvery(test),
        ...spec,
      }),
    defaultDeny: (spec: object = {}) =>
      ofEveryImage('default-deny', {
        attestors: [],
        variables: [],
        validations: [{ expression: 'true' }],
        validationConfigurations: { required: true, mutateDigest: false, verifyDigest: false },
        ...spec,
      }),
  }
}

export function exception(policies: readonly string[], spec: object = {}, name = 'let-in') {
  const policyRefs = policies.map((each) => ({ kind: 'ImageValidatingPolicy', name: each }))
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop' },
    spec: { policyRefs, ...spec },
  }
}

export interface Settings {
  config?: object
  cluster?: object
  load?: LoadOptions
}

/** Deploys the documents with a config that has only the required keys, and generates their webhooks. */
export async function deploy(
  world: World,
  documents: readonly object[],
  { config, cluster, load }: Settings = {},
) {
  const registries = { plainHttp: [world.registry.host] }
  const members = { registries, ...config }
  const deployment = await deploymentOf(documents, members, cluster, load)
  const lines: Record<string, unknown>[] = []
  const platform = {
    env: ENV,
    now: () => world.clock.now,
    log: (line: Record<string, unknown>) => line.event === 'decision' && lines.push(line),
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    // Any other host stands for one that does not exist.
    fetch: (url: string, init: RequestInit) =>
      url.startsWith(world.registry.url)
        ? fetch(url, init)
        : Promise.reject(new Error('ENOTFOUND')),
  }
  const app = createApp(deployment, platform, ALL_PHASES)
  const post = (url: string, body: JsonObject) => {
    const headers = { 'content-type': 'application/json' }
    return ask(app, url, { method: 'POST', headers, body: stringifyJson(body) }, {})
  }
  const options = toWebhookOptions(deployment, deployment.config.clusters[0]!, nodeHash, {
    target: { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` },
  })
  const generated = await generateWebhooks(deployment.policies, options)
  if (generated.errors.length > 0) throw new Error(JSON.stringify(generated.errors))
  return { deployment, platform, post, lines, generated }
}

export type Deployed = Awaited<ReturnType<typeof deploy>>

/** Gives the function that sends a request to a cluster with the webhooks of `synced`. */
export async function connect(world: World, functions: Deployed | 'down', synced: Deployed) {
  const webhooks = JSON.parse(JSON.stringify(synced.generated.configurations))
  const chain = await createChain([storedNamespace('shop'), ...webhooks])
  return async (object: JsonObject, more: Partial<Submission> = {}) => {
    const calls: string[] = []
    const answer: WebhookClient = async (call) => {
      calls.push(call.webhook)
      const response =
        functions === 'down' ? Response.error() : await functions.post(call.url, call.review!)
      const http = { status: response.status || 503, body: await response.text() }
      return scriptedReply({ http }, call)
    }
    const request = toChainRequest({ operation: 'CREATE', object, ...more }, chain.cluster.catalog)
    const result = await chain.admit(request, {
      answer,
      startedAt: world.clock.now,
      random: () => 0,
    })
    const isAdmitted = result.verdict === 'admitted'
    const denial = isAdmitted ? undefined : result.status.message.replace(/^.*?request: /, '')
    return { ...result, isAdmitted, denial, calls }
  }
}

export async function start(world: World, documents: readonly object[], settings?: Settings) {
  const deployed = await deploy(world, documents, settings)
  return { ...deployed, admit: await connect(world, deployed, deployed) }
}
