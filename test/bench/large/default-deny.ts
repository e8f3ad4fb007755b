import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { getRepository } from '#shared/tools/pod-images.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { measureCommand } from '../command.ts'
import { CLUSTER, connectCommands, startFunctions } from './cluster.ts'
import { createDocuments, getSize } from './documents.ts'
import { getCommandEnv, writeProject } from './project.ts'
import type { DefaultDenyFigures } from './report.ts'
import { createWorkloads, fillCluster, STRANGER, type Workload } from './workloads.ts'

/** One in this many images has no signer, and so needs an exception. */
const UNSIGNED_EVERY = 10

const POLICY = 'default-deny'

/** Measures a refresh and an audit of one cluster, first without a default-deny policy and then with it. */
export async function measureDefaultDeny(
  scale: number,
  library: string | undefined,
): Promise<DefaultDenyFigures[]> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    return await measureIn(world, workspace, scale, library)
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function measureIn(
  world: World,
  workspace: Workspace,
  scale: number,
  library: string | undefined,
): Promise<DefaultDenyFigures[]> {
  const [registry, publicKey] = [world.registry.host, world.keys.release]
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const cluster = {
    kubernetes: SERVER_VERSION,
    webhooks: { caFile: workspace.write('ca.pem', tls.ca) },
  }
  const [plane, workloads] = await Promise.all([
    startApiServer(workspace, tls, []),
    createWorkloads(world, getSize(scale), UNSIGNED_EVERY),
  ])
  await fillCluster(plane.api, workloads)
  await connectCommands(workspace, plane.api, tls)
  const run = (...args: string[]) => measureCommand(workspace, args, getCommandEnv(workspace))

  /** The audit must find the unsigned images in this state, or the figures would mean nothing. */
  async function measure(documents: JsonObject[], state: 'unchecked' | 'exempt', count: number) {
    const port = await freePort()
    writeProject(workspace, { documents, registry, port, clusters: [CLUSTER], cluster })
    await startFunctions(workspace, tls, port)
    succeeded(await run('sync'))
    const refresh = await run('sync', '--refresh-only')
    succeeded(refresh)
    const audit = await run('audit', '--output=json')
    const { clusters }: AuditReport = JSON.parse(audit.stdout)
    const { coverage, replacements } = clusters[0] ?? {}
    if (coverage?.[state] !== count || coverage.verified + count !== coverage.images)
      throw new Error(`expected ${count} ${state} images, but found ${JSON.stringify(coverage)}`)
    if (replacements?.comeBack !== workloads.length)
      throw new Error(
        `some workloads would not come back in an outage: ${JSON.stringify(replacements).slice(0, 2000)}`,
      )
    return { refresh: refresh.cpu, audit: audit.cpu }
  }

  const { documents } = createDocuments({ scale, library, registry, publicKey })
  const exceptions = createExceptions(workloads)
  const without = await measure(documents, 'unchecked', exceptions.length)
  const denying = [...documents, createDefaultDeny(), ...exceptions]
  const withPolicy = await measure(denying, 'exempt', exceptions.length)
  return (['refresh', 'audit'] as const).map((name) => ({
    name,
    withCpu: withPolicy[name],
    withoutCpu: without[name],
  }))
}

/** The policy of `init --default-deny`, once it denies. */
export function createDefaultDeny(): JsonObject {
  return parse(renderDefaultDeny(POLICY).replace('[Audit]', '[Deny]'))
}

/** Exempts each unsigned repository in the namespaces that run it. */
export function createExceptions(workloads: readonly Workload[]): JsonObject[] {
  const uses = workloads.flatMap(({ namespace, template }) =>
    template.spec.containers
      .filter(({ image }) => image.includes(`/${STRANGER}/`))
      .map(({ image }) => ({ namespace, repository: getRepository(image) })),
  )
  return [...grouped(uses, ({ repository }) => repository)].map(([repository, same], at) => {
    const namespaces = JSON.stringify(same.map(({ namespace }) => namespace))
    return {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: `unsigned-${at}`, namespace: 'platform' },
      spec: {
        policyRefs: [{ name: POLICY, kind: 'ImageValidatingPolicy' }],
        matchConditions: [{ name: 'namespaces', expression: `request.namespace in ${namespaces}` }],
        images: [`${repository}:*`, `${repository}@*`],
        expiresAt: new Date(Date.now() + 90 * 86_400_000).toISOString(),
      },
    }
  })
}
