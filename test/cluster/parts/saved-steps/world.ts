import { readFileSync } from 'node:fs'
import path from 'node:path'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { type Cloud, startCloud } from '../aws/cloud.ts'
import { type ControlPlane, startApiServer, startControlPlane } from '../control-plane.ts'
import { startRegistry } from '../registry.ts'
import { Workspace } from '../workspace.ts'

export type World = Awaited<ReturnType<typeof startWorld>>

export interface Cluster extends ControlPlane {
  name: string
  /** A file with one context, which has the cluster's name. */
  kubeconfig: string
}

/** What a new user has: three clusters, an AWS account and ECR. */
export async function startWorld(workspace: Workspace) {
  const registry = await startRegistry(workspace)
  const cloud = await startCloud(workspace, registry.host)

  const [eu, us, staging] = await Promise.all([
    startCluster(workspace, cloud, 'prod-eu', startApiServer),
    startCluster(workspace, cloud, 'prod-us', startApiServer),
    // The tokens of `clusters add --with` come from a controller.
    startCluster(workspace, cloud, 'staging', startControlPlane),
  ])
  return { ...cloud, workspace, registry, eu, us, staging }
}

/** Starts a cluster whose API server reaches the hosts of this AWS account. */
export async function startCluster(
  workspace: Workspace,
  cloud: Cloud,
  name: string,
  start: typeof startApiServer,
): Promise<Cluster> {
  const own = new Workspace()
  workspace.onClose(() => own.close())
  Object.assign(own.env, cloud.network)
  const plane = await start(own, await createDevCertificates({ hosts: ['127.0.0.1'] }), [])
  // A Pod needs this account, which only a controller would create.
  await plane.send('POST', '/api/v1/namespaces/default/serviceaccounts', {
    metadata: { name: 'default' },
  })
  const text = readFileSync(path.join(own.folder, '.kube/config'), 'utf8')
  return {
    ...plane,
    name,
    kubeconfig: own.write('named', text.replaceAll('"test"', `"${name}"`)),
  }
}
