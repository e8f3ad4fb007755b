import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parse, stringify } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startControlPlane } from '#test/cluster/parts/control-plane.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { startRegistry } from '#test/cluster/parts/registry.ts'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { linkDependencies } from '#test/fakes/install.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { startCloudflare } from '#test/infra/cloudflare.ts'
import type { Install } from './projects.ts'

const HOST = 'countersign.shop.workers.dev'

/**
 * A team with a real API server and registry, a signed Deployment, and the project that this
 * install's `init` writes for Cloudflare, switched to Deny and with the verified list.
 */
export async function startTeam(workspace: Workspace, first: Install) {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1', HOST] })
  const cloudflare = await startCloudflare(workspace, tls)
  const proxy = await startProxy({ [`${HOST}:443`]: cloudflare.edgePort })
  workspace.onClose(proxy.close)
  const ca = workspace.write('ca.pem', tls.ca)
  // The API server reaches the Worker in the same way as the command.
  Object.assign(workspace.env, cloudflare.env, {
    HTTPS_PROXY: `http://${proxy.host}`,
    NODE_EXTRA_CA_CERTS: ca,
    SSL_CERT_FILE: ca,
    COSIGN_PASSWORD: '',
    WRANGLER_SEND_METRICS: 'false',
    WRANGLER_HIDE_BANNER: 'true',
    npm_config_update_notifier: 'false',
  })
  const [plane, registry] = await Promise.all([
    startControlPlane(workspace, tls, []),
    startRegistry(workspace),
  ])
  await registry.newKey('team')
  const image = await registry.push('shop/web', { key: 'team' })
  const deployments = '/apis/apps/v1/namespaces/default/deployments'
  await plane.api('POST', deployments, workload('Deployment', image.pinned))

  const init = `init shop --target=cloudflare --cluster=test --public-key=team.pub --images=${registry.host}/shop/*`
  succeeded(await workspace.run(first.program, init.split(' ')))
  const folder = path.join(workspace.folder, 'shop')
  const edit = (name: string, change: (text: string) => string) =>
    workspace.write(`shop/${name}`, change(readFileSync(path.join(folder, name), 'utf8')))

  /** Runs a line in the project, with this install as its Countersign. Returns all that it prints. */
  async function run(install: Install, line: string): Promise<string> {
    await linkDependencies(folder, install.root)
    const script = `cd shop && PATH=$PWD/node_modules/.bin:$PATH && ${line} 2>&1`
    return succeeded(await workspace.run('sh', ['-c', script])).stdout
  }

  await run(first, 'countersign clusters add test --with replacements --yes')
  edit('policies/signed-images.yaml', (text) =>
    text.replace(/\[Audit.*\]/, '[Deny]').replace('failurePolicy: Ignore', 'failurePolicy: Fail'),
  )
  edit('countersign.yaml', (text) => {
    const config = parse(text)
    const timeouts = { mutateSeconds: 30, validateSeconds: 30 }
    const registries = { allow: [registry.host], plainHttp: [registry.host] }
    return stringify({ ...config, registries, clusters: [{ ...config.clusters[0], timeouts }] })
  })
  return { plane, registry, run }
}
