import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { startNeighbours } from './neighbours.ts'
import { pod } from './objects.ts'
import type { Fleet } from './sync.ts'
import { succeeded } from './workspace.ts'

export const PASSWORD = 'correct-horse'

/** The fleet's registry under another host, where only `robot` may pull. */
export async function lockRegistry({ registry, workspace }: Fleet): Promise<string> {
  const server = createServer(async ({ url, method = 'GET', headers }, response) => {
    if (headers.authorization !== `Basic ${btoa(`robot:${PASSWORD}`)}`)
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="shop"' }).end()
    const accept = headers.accept ?? '*/*'
    const answer = await fetch(`http://${registry.host}${url}`, { method, headers: { accept } })
    const body = Buffer.from(await answer.arrayBuffer())
    response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(body)
  })
  workspace.onClose(() => closeServer(server))
  return `127.0.0.1:${await listenLocally(server)}`
}

/**
 * Runs the images in the namespace `shop` of the cluster `one`, which then gets restricted Pod
 * Security, a quota that is used up, and an injector. `default` gets the first two.
 */
export async function runInStrictNamespace(fleet: Fleet, images: Record<string, string>) {
  const { one, workspace, tls } = fleet
  const kubectl = async (line: string) => succeeded(await one.kubectl(line))
  await one.api('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })
  for (const [name, image] of Object.entries(images))
    await one.api('POST', '/api/v1/namespaces/shop/pods', pod(image, { name }))
  await kubectl('label namespace shop default pod-security.kubernetes.io/enforce=restricted')
  const hard = { pods: '0' }
  for (const namespace of ['shop', 'default']) {
    const path = `/api/v1/namespaces/${namespace}/resourcequotas`
    const quota = { metadata: { name: 'full' }, spec: { hard } }
    await one.api('POST', path, quota)
    // No controller fills in the status.
    await one.api('PUT', `${path}/full/status`, { ...quota, status: { hard, used: hard } })
  }
  const neighbours = await startNeighbours(workspace, tls, one.api)
  // Pod Security refuses this sidecar, so a dry run in `shop` never reaches validate.
  const sidecar = { name: 'proxy', image: 'mesh.example.com/proxy:1' }
  await neighbours.mutatePods('shop', ({ spec }) =>
    spec.containers?.some(({ name }) => name === sidecar.name)
      ? []
      : [{ op: 'add', path: '/spec/containers/-', value: sidecar }],
  )
}

/** Writes a kubeconfig whose context `one` acts as this user, or else as the administrator. */
export function writeLogin({ workspace, one }: Fleet, as?: string): string {
  const config = JSON.parse(readFileSync(`${workspace.folder}/.kube/config`, 'utf8'))
  const users = [{ name: 'one', user: { token: one.token, as } }]
  return workspace.write(`login-${as}.json`, { ...config, users })
}
