import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { createValidateApp } from '#functions/validate.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { createWorld, type PushedImage, type World } from '#test/fakes/world.ts'
import { keyAttestor, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'

/** Both functions, and the webhook configurations that are generated for their policies. */
export interface Installation {
  onMissing: 'verify' | 'deny'
  /** A second policy about Pods, with webhooks of its own. */
  isSplit: boolean
  mutating: JsonObject
  validating: JsonObject
  answer: WebhookClient
}

/** What all generated clusters share. */
export interface Supply {
  world: World
  signed: readonly PushedImage[]
  unsigned: readonly PushedImage[]
  installations: readonly Installation[]
}

export async function createSupply(): Promise<Supply> {
  const world = await createWorld()
  const installations = (['verify', 'deny'] as const).flatMap((onMissing) =>
    [false, true].map((isSplit) => install(world, onMissing, isSplit)),
  )
  return {
    world,
    installations: await Promise.all(installations),
    signed: [
      await world.push('signed', ['release']),
      await world.push('bundled', ['release'], 'dsse'),
    ],
    unsigned: [await world.push('unsigned', []), await world.push('foreign', ['other'])],
  }
}

function policyAbout(world: World, resource: string, name: string, more: object = {}): object {
  const expression = `(images.containers + images.initContainers + images.ephemeralContainers)
    .all(image, verifyImageSignatures(image, [attestors.release]) > 0)`
  const spec = {
    validationActions: ['Deny'],
    failurePolicy: 'Fail',
    matchConstraints: { resourceRules: [{ ...POD_RULE, resources: [resource] }] },
    attestors: [keyAttestor('release', { data: world.keys.release })],
    validations: [{ expression, message: 'not signed' }],
  }
  return policyDocument({ ...spec, ...more }, name)
}

async function install(
  world: World,
  onMissing: Installation['onMissing'],
  isSplit: boolean,
): Promise<Installation> {
  const second = policyAbout(world, 'pods', 'second', {
    webhookConfiguration: { timeoutSeconds: 20 },
  })
  const documents = [policyAbout(world, 'pods', 'pods'), ...(isSplit ? [second] : [])]
  return {
    onMissing,
    isSplit,
    ...(await installDocuments(world, documents, onMissing, { pin: 'workloads' })),
  }
}

/** `cluster` is merged into the config of the only cluster. */
export async function installDocuments(
  world: World,
  documents: readonly object[],
  onMissing: Installation['onMissing'],
  cluster: object = {},
): Promise<Pick<Installation, 'mutating' | 'validating' | 'answer'>> {
  const deployment = await deploymentOf(
    documents,
    {
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] }, onMissing },
      registries: { plainHttp: [world.registry.host] },
    },
    cluster,
  )
  const platform = {
    env: ENV,
    now: () => world.clock.now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  }
  const apps = {
    mutate: createApp(deployment, platform, { mutate: createMutateApp }),
    validate: createApp(deployment, platform, { validate: createValidateApp }),
  }
  const answer: WebhookClient = async (call) => {
    const headers = { 'content-type': 'application/json' }
    const init = { method: 'POST', headers, body: stringifyJson(call.review!) }
    const response = await ask(apps[call.phase], call.url, init, {})
    return scriptedReply({ http: { status: response.status, body: await response.text() } }, call)
  }
  const target = { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` } as const
  const generated = await generateWebhooks(deployment.policies, {
    target,
    onMissing,
    policySet: getClusterPolicies(deployment, {}, nodeHash).policySet,
  })
  const { mutating, validating } = JSON.parse(JSON.stringify(generated))
  return { mutating, validating, answer }
}
