import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import type { Api } from '#test/cluster/parts/api.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { measureCommand } from '../command.ts'
import { writeKubectl } from '../fleet.ts'
import type { MachineSpeed } from '../machine-speed.ts'
import { serveLogged } from '../peers/contender.ts'
import { CLI } from '../peers/programs.ts'
import { measureAccepting, measurePod, serveCounting } from './api-server.ts'
import { createDocuments, createPodPolicy, getSize } from './documents.ts'
import { getCommandEnv, writeDocuments, writeProject } from './project.ts'
import {
  type CommandFigures,
  type Figures,
  printCommand,
  printServer,
  printSize,
} from './report.ts'
import { createWorkloads, fillCluster, NEW_LABEL, UNLABELLED_EVERY } from './workloads.ts'

export const CLUSTER = 'large'
const NEW_POLICY = 'new-label'
const RBAC = '/apis/rbac.authorization.k8s.io/v1'

/**
 * Some of the library's policies fail the roles that every cluster has, or end in an error on them.
 * So it is the report that shows whether an audit did its job.
 */
const AUDIT_CODES = [0, 1, 2]

/** The default timeout of `status` must not end a run on a busy machine. */
export const STATUS = ['status', '--timeout=30m', '--output=json']

interface Setup {
  scale: number
  /** The scale of the policies and exceptions, if it differs from that of the workloads. */
  ofPolicies?: number
  library: string | undefined
  speed: MachineSpeed
}

/** Fills a real API server, and measures it and each command. */
export async function measureCluster(setup: Setup): Promise<Figures> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    return await measureIn(world, workspace, setup)
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function measureIn(
  world: World,
  workspace: Workspace,
  { scale, ofPolicies = scale, library, speed }: Setup,
): Promise<Figures> {
  const [size, registry] = [getSize(scale, ofPolicies), world.registry.host]
  const publicKey = world.keys.release
  const { documents, fromLibrary } = createDocuments({
    scale: ofPolicies,
    library,
    registry,
    publicKey,
  })
  printSize(size, fromLibrary)
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const port = await freePort()
  const cluster = {
    kubernetes: SERVER_VERSION,
    webhooks: { caFile: workspace.write('ca.pem', tls.ca) },
  }
  writeProject(workspace, { documents, registry, port, clusters: [CLUSTER], cluster })
  const added = createPodPolicy(NEW_POLICY, `'${NEW_LABEL}' in object.metadata.?labels.orValue({})`)
  writeDocuments(workspace, 'policies-next', [...documents, added])
  // Go's collector has its default setting, as in a cluster.
  workspace.env.GOGC = '100'
  const [plane, workloads, configurations] = await Promise.all([
    startApiServer(workspace, tls, []),
    createWorkloads(world, size),
    generateWebhooks(workspace),
    startFunctions(workspace, tls, port),
  ])
  const pods = await fillCluster(plane.api, workloads)
  const proxy = await connectCommands(workspace, plane.api, tls)

  const commands: CommandFigures[] = []
  const failures: string[] = []
  async function measure(name: string, args: readonly string[], codes = [0]): Promise<string> {
    const before = proxy.count()
    world.reset()
    const result = await measureCommand(workspace, args, getCommandEnv(workspace))
    const { code, stdout, stderr, cpu, megabytes } = result
    if (!codes.some((each) => each === code)) {
      failures.push(`${name} ended with ${code}`)
      console.error(`${name} ended with ${code}: ${stderr.slice(-2000)}${stdout.slice(0, 4000)}`)
    }
    const registryRequests = world.registry.requests.length
    const figures = { name, cpu, megabytes, registryRequests, apiRequests: proxy.count() - before }
    commands.push(figures)
    printCommand(figures)
    return stdout
  }

  const unguarded = await measurePod(plane, pods)
  const acceptingMs = await measureAccepting(plane, configurations)
  await speed.sample(`before the commands at scale ${scale}`)
  await measure('sync', ['sync'])
  await measure('refresh', ['sync', '--refresh-only'])
  const status: StatusReport = JSON.parse(await measure('status', STATUS))
  const runAudit = async (name: string, ...args: string[]): Promise<AuditReport> =>
    JSON.parse(await measure(name, ['audit', '--output=json', ...args], AUDIT_CODES))
  const audit = await runAudit('audit')
  const whatIf = await runAudit('what-if', '--policies=policies-next')
  const listed = await measurePod(plane, pods)
  await speed.sample(`after the commands at scale ${scale}`)
  if (audit.clusters[0]?.pods !== size.pods) failures.push('the audit did not see every Pod')
  const failing = whatIf.clusters[0]?.workloads.filter(({ findings }) =>
    findings.some(({ type, policy }) => type === 'fail' && policy === NEW_POLICY),
  )
  if (failing?.length !== Math.ceil(size.workloads / UNLABELLED_EVERY))
    failures.push(`the what-if found ${failing?.length} workloads that fail its new policy`)
  const { entries = 0, obstacles = [] } = status.clusters[0]?.replacements ?? {}
  if (entries < size.workloads) failures.push(`the verified list has only ${entries} entries`)
  const server = {
    acceptingMs,
    unguardedMs: unguarded.ms,
    listedMs: listed.ms,
    calls: listed.calls,
    blocking: obstacles.map(({ policy }) => policy),
  }
  printServer(server)
  return { scale, commands, server, failures }
}

/** Creates the verified list, and leads the commands to the cluster through a proxy that counts requests. */
export async function connectCommands(workspace: Workspace, api: Api, tls: DevCertificates) {
  const { role, binding } = createList(CLUSTER)
  await api('POST', `${RBAC}/clusterroles`, role)
  await api('POST', `${RBAC}/clusterrolebindings`, binding)
  const proxy = await serveCounting(workspace, tls.ca)
  writeKubectl(workspace, proxy.url, [CLUSTER])
  return proxy
}

async function generateWebhooks(workspace: Workspace): Promise<{ kind: string }[]> {
  const token = `--token-file=tokens/${CLUSTER}.token`
  const line = [CLI, 'webhooks', `--cluster=${CLUSTER}`, token, '--output=json']
  const { items } = JSON.parse(succeeded(await workspace.run(process.execPath, line)).stdout)
  return items.filter(({ kind }: { kind: string }) => kind.endsWith('WebhookConfiguration'))
}

export function startFunctions(
  workspace: Workspace,
  tls: DevCertificates,
  port: number,
): Promise<number> {
  const pem = (name: 'cert' | 'key') => workspace.write(`functions/${name}.pem`, tls[name])
  return serveLogged(workspace, port, [
    ...['env', `SEAL=${btoa('s'.repeat(32))}`, process.execPath, CLI, 'serve'],
    ...['--listen=127.0.0.1', `--port=${port}`, '--shutdown-delay=0'],
    ...[`--tls-cert=${pem('cert')}`, `--tls-key=${pem('key')}`],
  ])
}
