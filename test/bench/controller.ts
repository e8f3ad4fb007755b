import { existsSync, readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { deploymentOf, ENV, type Served, serve, TOKEN } from '#test/contract/deploy.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { startWorker } from '#test/contract/runtimes/workerd.ts'
import { ask } from '#test/fakes/ask.ts'
import { createWorld, type PushedImage } from '#test/fakes/world.ts'
import { startFleetApi } from './fleet.ts'
import { cpuMs, peakMb } from './peers/proc.ts'

/** The last size is more than a Worker verifies in one run. */
const SIZES = [200, 1000, 3000]

const PODS_PER_IMAGE = 5

/** What Cloudflare allows a cron trigger that fires every minute, on the paid plan. */
const WORKER = { cpuSeconds: 30, requests: 10_000 }

/**
 * workerd enforces no memory limit, and its size includes garbage. So a run on Node with less heap
 * than a Worker's 128 MB has to show that the data fits.
 */
const SMALL_HEAP = '--max-old-space-size=100'

const RUNTIMES = ['workerd', 'Lambda', 'Lambda, small heap'] as const

const env = { ...ENV, KUBE: 'secret' }

/** Measures one refresh by the built controller. False if a Worker would be ended. */
export async function printController(): Promise<boolean> {
  const [world, workspace, api] = [await createWorld(), new Workspace(), await startApi()]
  const { host, requests } = world.registry
  const controller = { server: api.url, tokenEnv: 'KUBE', replacements: true }
  const deployment = await deploymentOf(
    [parse(renderPolicy({ publicKey: world.keys.release, action: 'Deny' }))],
    { registries: { allow: [host], plainHttp: [host] } },
    { replacements: { validHours: 24 }, controller },
  )
  const platform = { env, log: () => undefined, hash: nodeHash, maxBodyBytes: 1e6 }
  const app = createApp(deployment, platform, ALL_PHASES)
  const served = await serve(deployment, ['lambda/controller', 'controller-worker'])
  const images: PushedImage[] = []
  let isMet = true
  console.log('\nOne refresh by the controller, with five Pods for each image')
  try {
    for (const size of SIZES) {
      while (images.length < size) {
        const image = await world.push(`app-${images.length}`, ['release'])
        images.push({ ...image, tagged: image.pinned })
      }
      const lists = await startFleetApi(size * PODS_PER_IMAGE, images)
      for (const runtime of RUNTIMES) {
        const cluster = api.reset(lists.url, app)
        world.reset()
        const used = await measureRun(runtime, served, api.ca, workspace)
        const listed = cluster.countEntries()
        console.log(
          `  ${`${runtime}, ${size} images`.padEnd(34)} ${listed} listed  ${used.cpu.toFixed(1)} s CPU  ${used.megabytes.toFixed(0)} MB more  ${requests.length} registry requests  ${cluster.requests} others`,
        )
        const isOver =
          used.cpu > WORKER.cpuSeconds || requests.length + cluster.requests > WORKER.requests
        if (listed === 0 || (runtime === 'workerd' && isOver)) {
          console.log('  missed: the list is written within the limits of the platform')
          isMet = false
        }
      }
      await lists.close()
    }
    return isMet
  } finally {
    await Promise.all([world.close(), workspace.close(), api.close(), served.close()])
  }
}

/** The CPU seconds of the runtime's process for one run, and how much its peak memory grows. */
async function measureRun(
  runtime: (typeof RUNTIMES)[number],
  { bundles }: Served,
  ca: string,
  workspace: Workspace,
) {
  const started =
    runtime === 'workerd'
      ? await startWorker(bundles['controller-worker'], env, { ca })
      : await startLambda({
          entry: bundles['lambda/controller'],
          client: path.resolve('test/contract/runtimes/lambda-runtime.mjs'),
          frontDoor: 'http-api',
          env: {
            ...env,
            NODE_EXTRA_CA_CERTS: workspace.write('ca.pem', ca),
            NODE_OPTIONS: runtime === 'Lambda' ? '' : SMALL_HEAP,
          },
          timeoutMs: 600_000,
        })
  try {
    const invoke = (cluster: string) =>
      'schedule' in started ? started.schedule(0) : started.invoke({ cluster })
    // Lambda starts its process with the first invocation.
    if (runtime !== 'workerd') await invoke('unknown')
    const pid = findChild(runtime === 'workerd' ? runtime : 'lambda-runtime')
    const [cpu, megabytes] = [cpuMs(pid), peakMb(pid)]
    await invoke('prod')
    if (!existsSync(`/proc/${pid}`)) return { cpu: Number.NaN, megabytes: Number.NaN }
    return { cpu: (cpuMs(pid) - cpu) / 1000, megabytes: peakMb(pid) - megabytes }
  } finally {
    await started.close()
  }
}

function findChild(name: string): number {
  const read = (pid: unknown, file: string) => readFileSync(`/proc/${pid}/${file}`, 'utf8')
  const children = read(process.pid, `task/${process.pid}/children`).trim().split(' ')
  return Number(children.findLast((pid) => read(pid, 'cmdline').includes(name)))
}

type App = ReturnType<typeof createApp>

/** An API server that keeps the verified list, and shows dry-run Pods to the real functions. */
async function startApi() {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const { role, binding } = createList('prod')
  let cluster: { role: string; requests: number; lists: string; app: App }
  const review = async (phase: string, pod: string): Promise<string[]> => {
    const { body } = createDryRunReview(JSON.parse(pod), DRY_RUN_POD)
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const answer = await ask(cluster.app, `/v1/prod/${TOKEN}/ivpol/${phase}`, init)
    return JSON.parse(await answer.text()).response.warnings.map(
      (each: string) => `299 - "${each}"`,
    )
  }
  const server = createServer(tls, async (request, response) => {
    const { url = '', method } = request
    const body = await text(request)
    cluster.requests++
    if (method === 'PUT') cluster.role = body
    if (url.includes('/clusterroles/')) return response.end(cluster.role)
    if (url.includes('/clusterrolebindings/')) return response.end(JSON.stringify(binding))
    if (url.includes('reviews')) return response.end('{"status":{"allowed":true}}')
    if (method === 'GET') return response.end(await (await fetch(cluster.lists + url)).text())
    const warnings = [...(await review('mutate', body)), ...(await review('validate', body))]
    return response.setHeader('warning', warnings).end('{}')
  })
  return {
    url: `https://127.0.0.1:${await listenLocally(server)}`,
    ca: tls.ca,
    reset(lists: string, app: App) {
      cluster = { role: JSON.stringify(role), requests: 0, lists, app }
      const countEntries = () => cluster.role.match(/"team-\d+ /g)?.length ?? 0
      return Object.assign(cluster, { countEntries })
    },
    close: () => closeServer(server),
  }
}
