import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { KubeTransport } from '#shared/cluster/kube-client.ts'
import { getName } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import {
  type ApiServer,
  INJECTORS,
  NAMESPACES,
  type Reply,
  writeInjector,
} from '#test/histories/play/api-server.ts'
import type { Network } from '#test/histories/play/network.ts'
import type { Addresses } from '#test/histories/play/project.ts'
import { KubeProxy, toKubeResponse } from '#test/histories/play/proxy.ts'
import { type ControlPlane, startApiServer } from '../control-plane.ts'
import type { Workspace } from '../workspace.ts'
import { Endpoint } from './endpoint.ts'
import { ADMISSION, isCached, Markers } from './markers.ts'
import { HistoryTime } from './time.ts'

/** kube-apiserver, for the histories. All that it starts ends with the workspace. */
export async function startRealApiServer(workspace: Workspace): Promise<ApiServer> {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const plane = await startApiServer(workspace, tls, [])
  const endpoint = new Endpoint(tls)
  await endpoint.listen(workspace)
  const server = new RealApiServer(plane, endpoint)
  await server.prepare()
  return server
}

class RealApiServer implements ApiServer {
  readonly addresses: Addresses
  readonly #plane: ControlPlane
  readonly #endpoint: Endpoint
  readonly #markers: Markers
  readonly #proxy = new KubeProxy(this)
  #time = new HistoryTime()
  /** The paths of the objects that the history has created, and not deleted. */
  readonly #created = new Set<string>()

  constructor(plane: ControlPlane, endpoint: Endpoint) {
    this.#plane = plane
    this.#endpoint = endpoint
    this.#markers = new Markers(plane, endpoint)
    this.addresses = { endpoint: endpoint.url, ca: endpoint.ca }
  }

  /** Creates what all histories share. They play the controllers themselves, so none runs. */
  async prepare(): Promise<void> {
    const { api } = this.#plane
    for (const [name, labels] of Object.entries(NAMESPACES))
      await api('POST', '/api/v1/namespaces', { metadata: { name, labels } })
    for (const namespace of JSON.parse(await api('GET', '/api/v1/namespaces')).items) {
      const accounts = `/api/v1/namespaces/${getName(namespace)}/serviceaccounts`
      await api('POST', accounts, { metadata: { name: 'default' } })
    }
    const webhooks = `${ADMISSION}/mutatingwebhookconfigurations`
    for (const name of INJECTORS)
      await api('POST', webhooks, writeInjector(name, this.#endpoint.getClientConfig('injector')))
    this.#markers.noteWrite(webhooks)
  }

  async reset(network: Network): Promise<void> {
    this.#endpoint.network = network
    // The webhooks go first, since they might refuse a deletion.
    for (const path of [...this.#created].sort((a, b) => +isCached(b) - +isCached(a))) {
      const { code, body } = await this.send('DELETE', `${path}?propagationPolicy=Background`)
      if (code >= 300) throw new Error(`${path} was not deleted: ${body.message}`)
    }
    this.#time = new HistoryTime()
    await this.settle()
  }

  send(method: string, path: string, body?: JsonObject): Promise<Reply> {
    // The model's requests have this field manager.
    const query = body ? `${path.includes('?') ? '&' : '?'}fieldManager=kubectl` : ''
    return this.#exchange(method, path + query, body ? stringifyJson(body) : '')
  }

  readonly transport: KubeTransport = async (path, { method = 'GET', body = '', headers }) =>
    toKubeResponse(await this.#exchange(method, path, String(body), headers))

  viewKubeconfig(): Promise<object> {
    return this.#proxy.viewKubeconfig()
  }

  settle(): Promise<void> {
    return this.#markers.settle()
  }

  close(): Promise<void> {
    return this.#proxy.close()
  }

  async #exchange(
    method: string,
    address: string,
    sent: string,
    { 'content-type': type, accept = 'application/json' }: Record<string, string> = {},
  ): Promise<Reply> {
    // A command pauses between its writes and its dry runs, and in a history a pause takes no time.
    if (method !== 'GET' && !isCached(address)) await this.settle()
    const { code, text, warnings } = await this.#plane.send(
      method,
      address,
      sent === '' ? undefined : this.#time.toServer(sent),
      type,
      { accept, ...this.#time.getHeaders() },
    )
    const body = this.#time.fromServer(text)
    if (method !== 'GET' && code < 300 && !address.includes('dryRun'))
      this.#noteWrite(method, address.split('?')[0]!, body)
    return { code, body, warnings }
  }

  #noteWrite(method: string, path: string, object: JsonObject): void {
    this.#markers.noteWrite(path)
    if (method === 'DELETE') this.#created.delete(path)
    if (method === 'PATCH') this.#created.add(path)
    if (method === 'POST' && !path.endsWith('reviews'))
      this.#created.add(`${path}/${getName(object)}`)
  }
}
