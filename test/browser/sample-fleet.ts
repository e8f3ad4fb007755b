import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { parse, stringify } from 'yaml'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { StoredRepository } from '#cli/emulators/registry/store.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'

/** For each cluster: the namespace, the StatefulSet, the tag in its spec, and the tag that it pulled. */
const FLEET = {
  'prod-eu': [
    ['shop', 'api', '1.0', '1.0'],
    ['shop', 'checkout', 'dev', 'dev'],
    ['billing', 'invoices', 'stable', '1.0'],
  ],
  'prod-us': [
    ['shop', 'api', '1.0', '1.0'],
    ['shop', 'checkout', 'dev', 'dev'],
    ['kube-system', 'agent', 'dev', 'dev'],
  ],
} as const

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
 * Serves the images of a copy of examples/key and the Pods of two clusters that run them. Writes
 * `fleet.yaml` and `kubeconfig` into the copy, and returns a function that stops the servers.
 */
export async function startSampleFleet(folder: string): Promise<() => Promise<unknown>> {
  const registry = await startRegistry()
  const repository = readLayout(path.join(folder, 'images/registry.example.com/api'))
  registry.repositories.set('api', repository)
  repository.tags.set('stable', repository.tags.get('dev')!)

  const image = `${registry.host}/api`
  const lists = new Map<string, object[]>()
  for (const [cluster, workloads] of Object.entries(FLEET)) {
    const pods = workloads.flatMap(([namespace, name, tag, pulled]) => {
      const owner = {
        apiVersion: 'apps/v1',
        kind: 'StatefulSet',
        name,
        uid: name,
        controller: true,
      }
      const imageID = `${image}@${repository.tags.get(pulled)}`
      return [0, 1, 2].map((index) => ({
        metadata: { namespace, name: `${name}-${index}`, ownerReferences: [owner] },
        spec: { containers: [{ name, image: `${image}:${tag}` }] },
        status: { phase: 'Running', containerStatuses: [{ name, imageID }] },
      }))
    })
    const namespaces = new Set(workloads.map(([namespace]) => namespace))
    lists.set(`/${cluster}/api/v1/pods`, pods)
    lists.set(
      `/${cluster}/api/v1/namespaces`,
      [...namespaces].map((name) => ({ metadata: { name } })),
    )
  }
  const api = createServer(({ url = '' }, response) => {
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify({ metadata: {}, items: lists.get(url.replace(/\?.*/, '')) ?? [] }))
  })
  const server = `http://127.0.0.1:${await listenLocally(api)}`

  const names = Object.keys(FLEET)
  const write = (file: string, value: object) =>
    writeFileSync(path.join(folder, file), stringify(value))
  write('fleet.yaml', {
    ...parse(readFileSync(path.join(folder, 'countersign.yaml'), 'utf8')),
    registries: { plainHttp: [registry.host] },
    clusters: names.map((name, index) => ({ name, tokens: [String(index).repeat(64)] })),
  })
  write('kubeconfig', {
    clusters: names.map((name) => ({ name, cluster: { server: `${server}/${name}` } })),
    contexts: names.map((name) => ({ name, context: { cluster: name } })),
  })
  return () => Promise.all([registry.close(), closeServer(api)])
}
