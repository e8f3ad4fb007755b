import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parse } from 'yaml'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { StoredRepository } from '#cli/emulators/registry/store.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import { parseYaml } from '#shared/yaml.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { call } from '#test/fakes/served.ts'
import { startApiServers } from './sample-api-servers.ts'

/** The workloads of each cluster, with the number of their Pods. */
const FLEET = {
  'prod-eu': { api: 6, checkout: 4, invoices: 2, search: 3 },
  'prod-us': { api: 6, checkout: 4, search: 3 },
  staging: { api: 1, checkout: 1, invoices: 1, search: 1 },
}

const getToken = (cluster: string) => hashOf(`token of ${cluster}`).slice(0, 32)

/** Reads an OCI layout. */
function readLayout(folder: string): StoredRepository {
  const repository = new StoredRepository()
  const blobs = path.join(folder, 'blobs/sha256')
  for (const name of readdirSync(blobs))
    repository.blobs.set(`sha256:${name}`, readFileSync(path.join(blobs, name)))
  const { manifests } = JSON.parse(readFileSync(path.join(folder, 'index.json'), 'utf8'))
  for (const { mediaType, digest, annotations } of manifests) {
    const tag = annotations['org.opencontainers.image.ref.name']
    repository.putManifest(tag, mediaType, repository.blobs.get(digest)!)
  }
  return repository
}

/**
 * Starts three protected clusters for a workspace with a copy of examples/key: a registry, the
 * functions and the API servers. It writes `fleet.yaml` and the kubeconfig. `cli` is the built command.
 */
export async function startSampleFleet(workspace: Workspace, cli: string): Promise<void> {
  const registry = await startRegistry()
  workspace.onClose(() => registry.close())
  const repository = readLayout(path.join(workspace.folder, 'images/registry.example.com/api'))
  await startFunctions(workspace, cli, registry.host)

  const clusters = new Map<string, JsonObject[]>()
  for (const [cluster, workloads] of Object.entries(FLEET)) {
    const pods = Object.entries(workloads).flatMap(([name, length]) => {
      // Each workload runs a copy of the example's signed image.
      registry.repositories.set(name, repository)
      const image = `${registry.host}/${name}:1.0@${repository.tags.get('1.0')}`
      const owner = ['apps/v1', 'StatefulSet', name] as const
      return Array.from({ length }, (_, at) =>
        runningPod(`${name}-${at}`, [[image, image]], { owner }),
      )
    })
    const webhooks = await generateWebhooks(workspace, cli, cluster)
    clusters.set(cluster, [
      ...['default', 'shop'].map((name) => storedNamespace(name)),
      ...webhooks,
      ...pods,
    ])
  }

  const server = await startApiServers(workspace, clusters)
  const names = Object.keys(FLEET)
  workspace.env.KUBECONFIG = workspace.write('kubeconfig', {
    clusters: names.map((name) => ({ name, cluster: { server: `${server}/${name}` } })),
    contexts: names.map((name) => ({ name, context: { cluster: name } })),
  })
}

/** Writes `fleet.yaml`, and runs `countersign serve` for it. */
async function startFunctions(workspace: Workspace, cli: string, registryHost: string) {
  const { ca, cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const port = await freePort()
  const endpoint = `https://127.0.0.1:${port}`
  const webhooks = { caFile: workspace.write('ca.pem', ca) }
  workspace.write('fleet.yaml', {
    ...parse(readFileSync(path.join(workspace.folder, 'countersign.yaml'), 'utf8')),
    endpoint,
    registries: { plainHttp: [registryHost] },
    clusters: Object.keys(FLEET).map((name) => ({
      name,
      tokens: [hashOf(getToken(name))],
      webhooks,
    })),
  })
  workspace.env.COUNTERSIGN_SEAL = randomBytes(32).toString('base64')
  const args = [
    ...[cli, 'serve', '--config=fleet.yaml', '--listen=127.0.0.1', `--port=${port}`],
    ...[
      '--tls-cert',
      workspace.write('tls.crt', cert),
      '--tls-key',
      workspace.write('tls.key', key),
    ],
  ]
  const isReady = async () => (await call(`${endpoint}/readyz`, { ca })).status === 200
  await workspace.serve(process.execPath, args, isReady)
}

async function generateWebhooks(workspace: Workspace, cli: string, cluster: string) {
  const args = [cli, 'webhooks', '--config=fleet.yaml', `--cluster=${cluster}`]
  const env = { COUNTERSIGN_TOKEN: getToken(cluster) }
  const { stdout } = succeeded(await workspace.run(process.execPath, args, { env }))
  return parseYaml(stdout).filter(isJsonObject)
}
