import { createServer, type IncomingMessage } from 'node:http'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { readDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { getKind, RESOURCES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { createWorld } from '#test/fakes/world.ts'
import { getToken, writeKubectl } from './fleet.ts'
import { CLI } from './peers/programs.ts'

const CLUSTERS = 30
const DELAY_MS = 100
const RUNS = 5

/** Running Pods in each cluster, of this many workloads. */
const PODS = 200
const WORKLOADS = 40

/** All clusters may take this many times as long as one. */
const MAX_RATIO = 3

/** Measures the whole command on one cluster and on a fleet. False if the target is missed. */
export async function printStatus(): Promise<boolean> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    const names = Array.from({ length: CLUSTERS }, (_, at) => `prod-${at}`)
    workspace.write('policies/signed.yaml', renderPolicy({ publicKey: world.keys.release }))
    const config = workspace.write('countersign.yaml', {
      policies: 'policies',
      endpoint: `https://127.0.0.1:${await closedPort()}`,
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      registries: { plainHttp: [world.registry.host] },
      clusters: names.map((name) => ({ name, tokens: [hashOf(getToken(name))] })),
    })
    const { pinned } = await world.push('shop/api', ['release'])
    const pods = Array.from({ length: PODS }, (_, at) =>
      runningPod(`web-${at}`, [[pinned, pinned]], {
        namespace: 'default',
        owner: ['apps/v1', 'StatefulSet', `web-${at % WORKLOADS}`],
      }),
    )
    const url = await startApiServers(workspace, config, pods, DELAY_MS)
    writeKubectl(workspace, url, names)
    const [one, all]: [number[], number[]] = [[], []]
    for (let run = 0; run < RUNS; run++) {
      one.push(await timeStatus(workspace, ['--cluster', 'prod-0']))
      all.push(await timeStatus(workspace, []))
    }
    const [single = 0, fleet = 0] = [one, all].map(
      (times) => times.sort((a, b) => a - b)[RUNS >> 1],
    )
    const isMet = fleet <= single * MAX_RATIO
    console.log(`\nStatus with ${DELAY_MS} ms of delay in each request, the whole command`)
    console.log(
      `  ${CLUSTERS} clusters take ${fleet.toFixed(2)} s, and one ${single.toFixed(2)} s: ×${(fleet / single).toFixed(2)}, at most ${MAX_RATIO}, ${isMet ? 'met' : 'missed'}`,
    )
    return isMet
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function timeStatus(workspace: Workspace, args: readonly string[]): Promise<number> {
  const env = { PATH: `${path.join(workspace.folder, 'bin')}:/usr/bin:/bin` }
  const started = performance.now()
  const { code, stdout, stderr } = await workspace.run(process.execPath, [CLI, 'status', ...args], {
    env,
  })
  if (code !== 0 || stdout.includes('not tried'))
    throw new Error(`status ended with ${code}: ${stderr}${stdout}`)
  return (performance.now() - started) / 1000
}

/**
 * Serves each cluster below its name, with current webhooks that lead to the real functions, and an
 * empty verified list.
 */
export async function startApiServers(
  workspace: Workspace,
  config: string,
  pods: JsonObject[],
  delayMs: number,
): Promise<string> {
  const { deployment } = await readDeployment(config)
  const env = { SEAL: btoa('s'.repeat(32)) }
  const platform = { env, log() {}, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
  const app = createApp(deployment, platform, ALL_PHASES)
  const stored = new Map<string, JsonObject[]>()
  for (const cluster of deployment.config.clusters) {
    const subject = { deployment, cluster, hash: nodeHash }
    const { wanted } = await generateObjects(subject, getToken(cluster.name), undefined)
    stored.set(cluster.name, wanted)
  }

  async function answer(request: IncomingMessage): Promise<[object, string[]]> {
    const [, name, ...rest] = new URL(request.url ?? '', 'http://api').pathname.split('/')
    const wanted = stored.get(name!)!
    if (rest.at(-1) === 'namespaces') return [{ items: [storedNamespace('default')] }, []]
    if (rest.at(-2) === 'clusterroles') return [createList(name!).role, []]
    if (rest.at(-2) === 'clusterrolebindings') return [createList(name!).binding, []]
    if (request.method === 'GET' && rest.at(-1) === 'pods') return [{ items: pods }, []]
    if (request.method === 'GET')
      return [{ items: wanted.filter((each) => RESOURCES[getKind(each)] === rest.at(-1)) }, []]
    const pod = JSON.parse((await readRequestBody(request)).toString())
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const warnings: string[] = []
    for (const url of listUrls(wanted)) {
      const response = await ask(app, url.path, {
        ...init,
        body: createDryRunReview(pod, DRY_RUN_POD).body,
      })
      warnings.push(...JSON.parse(await response.text()).response.warnings)
    }
    return [pod, warnings.map((warning) => `299 - ${JSON.stringify(warning)}`)]
  }

  const server = createServer(async (request, response) => {
    const [[body, warning]] = await Promise.all([answer(request), setTimeout(delayMs)])
    response.writeHead(200, { warning: warning.join(', ') }).end(JSON.stringify(body))
  })
  workspace.onClose(() => closeServer(server))
  return `http://127.0.0.1:${await listenLocally(server)}`
}
