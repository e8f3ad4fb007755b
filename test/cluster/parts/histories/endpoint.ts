import { createServer } from 'node:https'
import { text } from 'node:stream/consumers'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { inject } from '#test/histories/play/api-server.ts'
import type { Network } from '#test/histories/play/network.ts'
import type { Workspace } from '../workspace.ts'

/** What the API server's webhooks call: the functions of a history, the injectors and the markers. */
export class Endpoint {
  url = ''
  readonly ca: string
  network: Network | undefined
  readonly #tls: DevCertificates

  constructor(tls: DevCertificates) {
    this.#tls = tls
    this.ca = tls.ca
  }

  async listen(workspace: Workspace): Promise<void> {
    const { key, cert } = this.#tls
    const server = createServer({ key, cert }, async (request, response) => {
      const reply = await this.#answer(request.url!, await text(request))
      // A function that hangs fails at once too, so that no real seconds pass.
      if (typeof reply === 'string') response.destroy()
      else response.writeHead(reply.status, { 'content-type': 'application/json' }).end(reply.body)
    })
    workspace.onClose(() => closeServer(server))
    this.url = `https://127.0.0.1:${await listenLocally(server)}`
  }

  getClientConfig(of: 'injector' | 'marker') {
    return { url: `${this.url}/${of}`, caBundle: btoa(this.ca) }
  }

  async #answer(path: string, body: string): ReturnType<Network['callFunction']> {
    if (path.startsWith('/injector')) return { status: 200, body: inject(JSON.parse(body)) }
    if (!path.startsWith('/marker')) return this.network!.callFunction(this.url + path, body)
    const { request, ...review } = JSON.parse(body)
    const response = { uid: request.uid, allowed: true, warnings: ['marked'] }
    return { status: 200, body: JSON.stringify({ ...review, response }) }
  }
}
