import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { Agent, request as forward } from 'node:https'
import path from 'node:path'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { ControlPlane } from '#test/cluster/parts/control-plane.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { cpuMs } from '../peers/proc.ts'

/** The API server's CPU is counted in steps of 10 ms, so a measurement takes at least this much. */
const MIN_CPU_MS = 1500
/** One garbage collection of a full API server could otherwise be much of a measurement. */
const MIN_RUNS = 10
const WARM_UP_PODS = 10

interface Pod {
  path: string
  body: object
}

/** Serves the workspace's API server below any first folder and without a login, and counts the requests. */
export async function serveCounting(workspace: Workspace, ca: string) {
  const kubeconfig = JSON.parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
  const upstream = kubeconfig.clusters[0].cluster.server
  const authorization = `Bearer ${kubeconfig.users[0].user.token}`
  const agent = new Agent({ ca, keepAlive: true })
  let requests = 0
  const server = createServer((request, response) => {
    requests++
    const { method, url = '', headers } = request
    const options = { method, agent, headers: { ...headers, authorization } }
    const passed = forward(upstream + url.replace(/^\/[^/]+/, ''), options, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headersDistinct))
    })
    request.pipe(passed.on('error', () => response.destroy()))
  })
  workspace.onClose(() => closeServer(server))
  return { url: `http://127.0.0.1:${await listenLocally(server)}`, count: () => requests }
}

/** The API server's milliseconds of CPU for checking these webhook configurations, as dry runs. */
export function measureAccepting(
  plane: ControlPlane,
  configurations: readonly { kind: string }[],
): Promise<number> {
  return measureRepeated(plane, async () => {
    for (const each of configurations) {
      const resource = `${each.kind.toLowerCase()}s`
      await plane.api('POST', `/apis/admissionregistration.k8s.io/v1/${resource}?dryRun=All`, each)
    }
  })
}

/** The API server's milliseconds of CPU for a replacement of one of these Pods, and its webhook calls. */
export async function measurePod(plane: ControlPlane, pods: readonly Pod[]) {
  let sent = 0
  function send(): Promise<string> {
    const { path, body } = pods[sent++ % pods.length]!
    return plane.api('POST', `${path}?dryRun=All`, body)
  }
  while (sent < WARM_UP_PODS) await send()
  const before = await countCalls(plane)
  const ms = await measureRepeated(plane, send)
  return { ms, calls: ((await countCalls(plane)) - before) / (sent - WARM_UP_PODS) }
}

async function measureRepeated({ pid }: ControlPlane, work: () => Promise<unknown>) {
  const before = cpuMs(pid())
  for (let runs = 1; ; runs++) {
    await work()
    const spent = cpuMs(pid()) - before
    if (spent >= MIN_CPU_MS && runs >= MIN_RUNS) return spent / runs
  }
}

async function countCalls({ api }: ControlPlane): Promise<number> {
  const counters = (await api('GET', '/metrics')).matchAll(
    /^apiserver_admission_webhook_request_total\{.*\} (\S+)$/gm,
  )
  return [...counters].reduce((sum, [, count]) => sum + Number(count), 0)
}
