import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { onTestFinished } from 'vitest'
import type { Version } from '#cli/commands/deploy/rollout.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { hashOf } from '#test/fakes/review.ts'
import type { World } from '#test/fakes/world.ts'

const FORBIDDEN = {
  kind: 'Status',
  status: 'Failure',
  reason: 'Forbidden',
  message: 'no',
  code: 403,
}

/** The files of one version, and what its functions run with. */
export interface Release {
  policies: readonly (string | object)[]
  config?: object
  cluster?: object
  env?: Record<string, string>
  fetch?: typeof fetch
  /** The version of Countersign that the functions claim to be. */
  claims?: string
}

export async function listen(answer: RequestListener): Promise<string> {
  const server = createServer(answer)
  onTestFinished(() => closeServer(server))
  return `http://127.0.0.1:${await listenLocally(server)}`
}

/** A project, and a kubectl that leads to a cluster with these Pods. Without Pods, it may list none. */
export async function createProject(
  world: World,
  pods: readonly JsonObject[] | undefined,
  webhooks: readonly object[] | null = [],
) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const configFile = path.join(folder, 'countersign.yaml')
  const write = (name: string, text: string) =>
    writeFile(path.join(folder, name), text, { mode: 0o700 })
  const namespaces = ['default', 'shop'].map((name) => ({
    metadata: { name, labels: { 'kubernetes.io/metadata.name': name } },
  }))
  const server = await listen(({ url = '' }, response) => {
    // A configuration is of the kind that its name starts with.
    const phase = url.includes('/mutatingwebhookconfigurations') ? 'mutate' : 'validate'
    const isOwn = (each: object) => JSON.stringify(each).includes(`"name":"${phase}.`)
    const admission = url.includes('webhookconfigurations') ? webhooks?.filter(isOwn) : []
    const others = url.startsWith('/apis/admissionregistration') ? admission : []
    const ofCore = url.includes('/pods') ? pods : namespaces
    const items = /^\/api\/v1\/(pods|namespaces)/.test(url) ? ofCore : others
    response.writeHead(items ? 200 : 403, { 'content-type': 'application/json' })
    response.end(JSON.stringify(items ? { metadata: {}, items } : FORBIDDEN))
  })
  for (const name of ['bin', 'policies']) await mkdir(path.join(folder, name))
  const view = JSON.stringify({ clusters: [{ cluster: { server } }] })
  await write('bin/kubectl', `#!/bin/sh\necho '${view}'\n`)

  /** Writes the files, and returns real functions that were built from them. */
  async function release(name: string, { policies, config, cluster, env, fetch, claims }: Release) {
    const texts = policies.map((each) => (typeof each === 'string' ? each : JSON.stringify(each)))
    await write('policies/all.yaml', texts.join('\n---\n'))
    const document = {
      policies: 'policies',
      endpoint: 'https://admission.shop.dev',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      registries: { plainHttp: [world.registry.host] },
      clusters: [{ name: 'prod', tokens: [hashOf('token')], ...cluster }],
      ...config,
    }
    await write('countersign.yaml', JSON.stringify(document))
    const { deployment } = await loadDeployment(configFile, () => undefined)
    const platform = {
      env: { SEAL: btoa('s'.repeat(32)), ...env },
      log: () => undefined,
      hash: nodeHash,
      maxBodyBytes: MAX_BODY_BYTES,
      ...(fetch && { fetch }),
    }
    const app = createApp(deployment, platform, ALL_PHASES)
    const version = {
      name,
      send: ({ name: cluster }: { name: string }, pod: JsonObject) =>
        checkDirectly(app, { cluster, pod }),
      async describe() {
        const { description, ...rest } = await describeVersion(deployment, platform)
        const claimed = { ...description, version: claims ?? description.version }
        return [JSON.parse(JSON.stringify({ ...rest, description: claimed }))]
      },
    } satisfies Version
    return { version }
  }

  return { folder, configFile, write, release, env: { PATH: path.join(folder, 'bin') } }
}
