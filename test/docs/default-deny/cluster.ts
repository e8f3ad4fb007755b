import { expect } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { ENV } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { type PushedImage, podWith } from '#test/fakes/world.ts'
import { createChain } from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'
import { CONFIG, type Project } from './project.ts'

export const toPod = (image: string, namespace = 'shop') =>
  podWith([image], { name: 'web', namespace })

export const toDeployment = (image: string, namespace = 'shop'): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace })

interface Circumstances {
  /** The labels of the namespace `shop`. */
  labels?: Record<string, string>
  /** The time, in epoch milliseconds. */
  now?: number
  maxBodyBytes?: number
}

/** Deploys the project's files as they are now, and syncs them into the model of the API server. */
export async function deploy(project: Project, circumstances: Circumstances = {}) {
  const { labels, now = Date.now(), maxBodyBytes = MAX_BODY_BYTES } = circumstances
  const { deployment } = await readDeployment(project.locate(CONFIG))
  const platform = {
    env: ENV,
    now: () => now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes,
  }
  const app = createApp(deployment, platform, ALL_PHASES)
  const base = `https://admission.example.com/v1/prod/${project.read('prod.token')}`
  const options = toWebhookOptions(deployment, deployment.config.clusters[0]!, nodeHash, {
    target: { kind: 'url', base },
  })
  const { configurations, errors } = await generateWebhooks(deployment.policies, options)
  expect(errors).toEqual([])
  const namespaces = [storedNamespace('shop', labels), storedNamespace('lab')]
  const chain = await createChain([...namespaces, ...JSON.parse(JSON.stringify(configurations))])
  const answer: WebhookClient = async (call) => {
    const headers = { 'content-type': 'application/json' }
    const body = stringifyJson(call.review!)
    const response = await ask(app, call.url, { method: 'POST', headers, body }, {})
    return scriptedReply({ http: { status: response.status, body: await response.text() } }, call)
  }

  /** Returns the code and the text of the denial, or `admitted`. */
  async function send(object: JsonObject, more: Partial<Submission> = {}): Promise<string> {
    const request = toChainRequest({ operation: 'CREATE', object, ...more }, chain.cluster.catalog)
    const { verdict, status } = await chain.admit(request, {
      answer,
      startedAt: now,
      random: () => 0,
    })
    return verdict === 'admitted' ? verdict : `${status.code} ${status.message}`
  }

  return {
    deployment,
    configurations,
    send,

    /** Names the images that are admitted. A Pod and a Deployment must get the same verdict. */
    async listAdmitted(images: Readonly<Record<string, PushedImage>>, namespace = 'shop') {
      const admitted: string[] = []
      for (const [name, image] of Object.entries(images)) {
        const objects = [toPod(image.tagged, namespace), toDeployment(image.pinned, namespace)]
        const answers = await Promise.all(objects.map((object) => send(object)))
        if (answers.every((each) => each === 'admitted')) admitted.push(name)
        else for (const each of answers) expect(each, name).toContain('denied the request')
      }
      return admitted
    },
  }
}
