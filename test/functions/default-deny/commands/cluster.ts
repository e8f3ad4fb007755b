import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { startClusterApi } from '#test/fakes/cluster-api.ts'
import { hashOf } from '#test/fakes/review.ts'
import { storedNamespace, writeAuditProject } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'
import { createChain } from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'
import { pushImages } from './images.ts'
import { type Project, renderDocuments } from './project.ts'

export const NAMESPACES = Object.entries({ shop: { zone: 'prod' }, tools: {} }).map(
  ([name, labels]) => storedNamespace(name, { 'kubernetes.io/metadata.name': name, ...labels }),
)

/** Settings that change no verdict of default deny. */
export interface Settings {
  pin: 'pods' | 'workloads'
  onMissing: 'verify' | 'deny'
}

interface Sending {
  oldObject?: JsonObject
}

const CREATE = { operation: 'CREATE' } as const
const USUAL: Settings = { pin: 'pods', onMissing: 'verify' }
const TARGET = { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` } as const

/** Starts a registry with the images, and an API server with the namespaces, for the calling test file. */
export async function startServices() {
  const world = await createWorld()
  const supply = await pushImages(world)
  const api = await startClusterApi(NAMESPACES)
  const folder = await mkdtemp(path.join(tmpdir(), 'default-deny-'))
  await writeFile(path.join(folder, 'ca.pem'), api.ca)
  useHeldTimers((ms) => ms > 1000)
  afterAll(() => Promise.all([world.close(), api.close(), rm(folder, { recursive: true })]))

  const env = { ...ENV, READ: api.token }
  const login = { server: api.url, tokenEnv: 'READ' }
  const platform = {
    env,
    trustingFetch,
    now: () => world.clock.now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  }

  /** Writes the project into the folder, in place of the last one. Returns its config file. */
  function write(project: Project, { pin, onMissing } = USUAL): Promise<string> {
    const texts = renderDocuments(project, supply).map((each) => JSON.stringify(each))
    const cluster = {
      name: 'prod',
      tokens: [hashOf(TOKEN)],
      pin,
      ...(project.hasApiLogin && { api: { ...login, caFile: 'ca.pem' } }),
    }
    const outcomes = { onMissing, key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
    const more = { outcomes, exceptions: { clusterWide: ['shop'] } }
    return writeAuditProject(folder, world.registry.host, texts, [cluster], {}, more)
  }

  /** Loads the project as the commands do, and gives the model of the API server its webhooks. */
  async function deploy(project: Project, settings?: Settings) {
    const config = await write(project, settings)
    const { deployment } = await readDeployment(config)
    const cluster = deployment.config.clusters[0]!
    const options = toWebhookOptions(deployment, cluster, nodeHash, { target: TARGET })
    const { configurations, errors } = await generateWebhooks(deployment.policies, options)
    expect(errors).toEqual([])
    const chain = await createChain([...NAMESPACES, ...JSON.parse(JSON.stringify(configurations))])
    // As on Lambda, validate learns nothing from mutate but through the seal.
    const [mutate, validate] = [0, 1].map(() => createApp(deployment, platform, ALL_PHASES))

    /** Creates an object, or updates `oldObject`. `denying` has the policies that deny it, of all webhooks. */
    async function admit(object: JsonObject, { oldObject }: Sending = {}) {
      const denying = new Set<string>()
      const answer: WebhookClient = async (call) => {
        const isMutate = call.phase === 'mutate'
        const headers = { 'content-type': 'application/json' }
        const init = { method: 'POST', headers, body: stringifyJson(call.review!) }
        const response = await ask((isMutate ? mutate : validate)!, call.url, init, {})
        const body = await response.text()
        for (const cause of objectsAt(JSON.parse(body), 'response', 'status', 'details', 'causes'))
          denying.add(toPolicyName(stringAt(cause, 'field')))
        return scriptedReply({ http: { status: response.status, body } }, call)
      }
      const operation = oldObject ? ({ operation: 'UPDATE', oldObject } as const) : CREATE
      const request = toChainRequest({ ...operation, object }, chain.cluster.catalog)
      const how = { answer, startedAt: world.clock.now, random: () => 0.5 }
      const { verdict, status } = await chain.admit(request, how)
      return { isAdmitted: verdict === 'admitted', denying: [...denying].sort(), status }
    }
    return { config, admit }
  }

  return { supply, folder, env, deploy }
}

/** Takes the name from `NAMESPACE/NAME[IMAGE]`, in which the namespace and the image are optional. */
export function toPolicyName(key: string): string {
  return key.split('[', 1)[0]!.replace(/^.*\//, '')
}
