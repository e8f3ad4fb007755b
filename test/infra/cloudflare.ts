import { randomUUID } from 'node:crypto'
import { createServer, type IncomingMessage, request } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { type LocalWorker, startWorker } from '#test/contract/runtimes/workerd.ts'

interface Binding {
  type: string
  name: string
  text?: string
}

interface Share {
  version_id: string
  percentage: number
}

/** As at Cloudflare, an override does not apply at once. This many requests ignore it. */
const LATE_REQUESTS = 2

/**
 * Plays Cloudflare for one Worker: the API that wrangler calls, and the edge, which leads each request
 * to a version in workerd. It follows Cloudflare's manual, and wrangler's source.
 */
export async function startCloudflare(workspace: Workspace, tls: DevCertificates) {
  const versions = new Map<string, LocalWorker>()
  const deployments: Share[][] = []
  let secrets: Record<string, string> = {}
  let late = 0
  const created_on = new Date().toISOString()
  const describe = (id: string) => ({
    id,
    metadata: { created_on, source: 'wrangler' },
    resources: { script: { etag: id } },
  })

  async function upload(incoming: IncomingMessage, body: Buffer): Promise<string> {
    const headers = { 'content-type': incoming.headers['content-type'] ?? '' }
    const form = await new Response(new Uint8Array(body), { headers }).formData()
    const { main_module, bindings } = JSON.parse(String(form.get('metadata')))
    const id = randomUUID()
    const files: Record<string, string> = {}
    for (const [name, part] of form)
      if (typeof part !== 'string')
        files[name] = workspace.write(`${id}/${name}`, await part.text())
    const ofType = (type: string, toValue: (binding: Binding) => unknown) =>
      Object.fromEntries(
        bindings
          .filter((each: Binding) => each.type === type)
          .map((each: Binding) => [each.name, toValue(each)]),
      )
    // A version inherits the secrets of the one that was uploaded before it.
    secrets = { ...secrets, ...ofType('secret_text', ({ text }) => text) }
    const metadata = ofType('version_metadata', () => ({ id }))
    const worker = await startWorker(files[main_module]!, { ...secrets, ...metadata })
    workspace.onClose(worker.close)
    versions.set(id, worker)
    return id
  }

  /** The result of a call, or undefined for a Worker that does not exist. */
  async function answer(incoming: IncomingMessage): Promise<unknown> {
    const body = await readRequestBody(incoming)
    const { pathname } = new URL(incoming.url ?? '', 'http://api.invalid')
    const call = `${incoming.method} ${pathname.replace(/^.*?\/workers\/|\/countersign\b/g, '')}`
    if (call === 'GET subdomain') return { subdomain: 'shop' }
    if (call === 'PUT scripts') {
      const version_id = await upload(incoming, body)
      deployments.push([{ version_id, percentage: 100 }])
      return { deployment_id: version_id }
    }
    if (versions.size === 0) return undefined
    if (call.startsWith('GET scripts/versions/')) return describe(call.slice(-36))
    switch (call) {
      case 'GET services':
        return { default_environment: { script: { tag: 'tag', last_deployed_from: 'wrangler' } } }
      case 'POST scripts/versions':
        return describe(await upload(incoming, body))
      case 'GET scripts/versions':
        return { items: [...versions.keys()].map(describe) }
      case 'POST scripts/deployments':
        deployments.push(JSON.parse(String(body)).versions)
        late = LATE_REQUESTS
        return { id: randomUUID() }
      case 'GET scripts/deployments':
        return { deployments: [{ id: 'last', created_on, versions: deployments.at(-1) }] }
      default:
        return {}
    }
  }

  const api = createServer(async (incoming, outgoing) => {
    const result = await answer(incoming)
    const errors = result === undefined ? [{ code: 10007, message: 'no such Worker' }] : []
    outgoing
      .writeHead(result === undefined ? 404 : 200, { 'content-type': 'application/json' })
      .end(JSON.stringify({ success: errors.length === 0, errors, messages: [], result }))
  })
  const edge = createTlsServer(tls, (incoming, outgoing) => {
    const { url, method, headers } = incoming
    const shares = deployments.at(-1) ?? []
    const override = headers['cloudflare-workers-version-overrides']
    const asked = shares.find(({ version_id }) => override === `countersign="${version_id}"`)
    const share = asked && late-- <= 0 ? asked : shares.find(({ percentage }) => percentage > 0)
    const to = `${versions.get(share?.version_id ?? '')?.url}${url}`
    const passed = request(to, { method, headers, agent: false }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
    )
    incoming.pipe(passed.on('error', () => outgoing.destroy()))
  })
  for (const server of [api, edge]) workspace.onClose(() => closeServer(server))
  return {
    edgePort: await listenLocally(edge),
    env: {
      CLOUDFLARE_API_BASE_URL: `http://127.0.0.1:${await listenLocally(api)}`,
      CLOUDFLARE_API_TOKEN: 'test',
      CLOUDFLARE_ACCOUNT_ID: 'test',
    },
    /** Each deployment so far, as `VERSION@PERCENT` with the versions numbered from 1. */
    listDeployments: () =>
      deployments.map((shares) =>
        shares
          .map((each) => `${[...versions.keys()].indexOf(each.version_id) + 1}@${each.percentage}`)
          .join(' '),
      ),
    getVersion: (number: number) => [...versions.keys()][number - 1],
  }
}
