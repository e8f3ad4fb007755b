import { setTimeout as sleep } from 'node:timers/promises'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { VERIFIED_ROLE } from '#shared/tools/webhook/verified-list/names.ts'
import { type ControlPlane, startApiServer } from '#test/cluster/parts/control-plane.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { measureCommand } from '../command.ts'
import { measurePod } from '../large/api-server.ts'
import { CLUSTER, connectCommands, startFunctions } from '../large/cluster.ts'
import { createDefaultDeny, createExceptions } from '../large/default-deny.ts'
import { createDocuments, getSize } from '../large/documents.ts'
import { getCommandEnv, writeProject } from '../large/project.ts'
import { createWorkloads, fillCluster, type Workload } from '../large/workloads.ts'
import type { Verdict } from '../peers/report.ts'
import { type Cost, compareWithFirst, measureInTurns, nameCount } from './compare.ts'
import type { VendorOptions } from './options.ts'

const LISTED: Cost = { title: "The API server's CPU for a listed Pod", unit: 'ms', maxRatio: 1.5 }

const ROUNDS = 6

/** 100 workloads with 25 images, and no ValidatingPolicy. Every fifth image is exempt. */
const SIZE = { ...getSize(0.05, 0), pods: 100 }
const UNSIGNED_EVERY = 5

const ADMISSION = '/apis/admissionregistration.k8s.io/v1'
const CONFIGURATIONS = ['mutating', 'validating'].map(
  (type) => `${ADMISSION}/${type}webhookconfigurations`,
)
const ROLE = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${VERIFIED_ROLE}`

/** The API server learns of a write within this time. */
const SETTLE_MS = 1500

interface Bench {
  workspace: Workspace
  world: World
  tls: DevCertificates
  plane: ControlPlane
  workloads: readonly Workload[]
}

/** Syncs one real API server with each number of vendors, and then measures their webhooks in turns. */
export async function measureListed(options: VendorOptions): Promise<Verdict[]> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    // Go's collector has its default setting, as in a cluster.
    workspace.env.GOGC = '100'
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const [plane, workloads] = await Promise.all([
      startApiServer(workspace, tls, []),
      createWorkloads(world, SIZE, UNSIGNED_EVERY),
    ])
    return await measureIn({ workspace, world, tls, plane, workloads }, options)
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function measureIn(bench: Bench, { counts, scale }: VendorOptions) {
  const { workspace, tls, plane, workloads } = bench
  const pods = await fillCluster(plane.api, workloads)
  await connectCommands(workspace, plane.api, tls)
  const projects = []
  for (const count of counts) {
    await syncProject(bench, count)
    projects.push({ name: nameCount(count), restore: await save(plane) })
  }
  const listed = await measureInTurns(projects, Math.ceil(ROUNDS * scale), async ({ restore }) => {
    await restore()
    const { ms, calls } = await measurePod(plane, pods)
    if (calls > 0) throw new Error(`a listed Pod has cost ${calls} calls of the functions`)
    return ms
  })
  return compareWithFirst(LISTED, listed)
}

/** The counts ascend, so each project's vendors replace those of the one before. */
async function syncProject(bench: Bench, count: number): Promise<void> {
  const { workspace, world, tls, workloads } = bench
  const [registry, publicKey, port] = [world.registry.host, world.keys.release, await freePort()]
  const { documents } = createDocuments({ scale: 0, library: undefined, registry, publicKey })
  writeProject(workspace, {
    documents: [...documents, createDefaultDeny(), ...createExceptions(workloads)],
    ...{ registry, port, clusters: [CLUSTER] },
    cluster: {
      kubernetes: SERVER_VERSION,
      webhooks: { caFile: workspace.write('ca.pem', tls.ca) },
    },
  })
  for (const { name, text } of renderVendorPolicies(count))
    workspace.write(`policies/${name}`, text)
  await startFunctions(workspace, tls, port)
  succeeded(await measureCommand(workspace, ['sync'], getCommandEnv(workspace)))
  // The functions of the project before this one still run, and may have answered that sync's refresh.
  await sleep(SETTLE_MS)
  succeeded(await measureCommand(workspace, ['sync', '--refresh-only'], getCommandEnv(workspace)))
}

/** Returns a function that brings the webhooks and the verified list back to what they are now. */
async function save({ api }: ControlPlane): Promise<() => Promise<void>> {
  const read = async (path: string) => JSON.parse(await api('GET', path))
  const patches: [string, object][] = [[ROLE, { rules: (await read(ROLE)).rules }]]
  for (const path of CONFIGURATIONS) {
    for (const { metadata, webhooks = [] } of (await read(path)).items)
      patches.push([`${path}/${metadata.name}`, { webhooks }])
  }
  return async () => {
    for (const [path, patch] of patches) await api('PATCH', path, patch)
    await sleep(SETTLE_MS)
  }
}
