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

interface Version {
  worker: LocalWorker
  secrets: Record<string, string>
  variables: Binding[]
}

interface Deployment {
  versions: Share[]
  created_on: string
  annotations?: object
}

/** One of Cloudflare's errors, by its code. */
class Refusal extends Error {
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

/** As at Cloudflare, an override does not apply at once. This many requests ignore it. */
const LATE_REQUESTS = 2

const findServing = (shares: Share[]) => shares.find(({ percentage }) => percentage > 0)?.version_id

/**
 * Plays Cloudflare for one Worker: the API that wrangler calls, and the edge, which leads each request
 * to a version in workerd. It follows Cloudflare's manual, and wrangler's source.
 */
export async function startCloudflare(workspace: Workspace, tls: DevCertificates) {
  const versions = new Map<string, Version>()
  const deployments: Deployment[] = []
  let late = 0
  let told = 0
  /** The version that had the traffic before, and which of the next calls still reach it. */
  let behind = { id: '', calls: [] as boolean[] }
  let isOnWorkersDev = false
  const habits = {
    hasSubdomain: true,
    /** The API does not find the newest version for this many reads. */
    missedReads: 0,
    /** The edge answers the next `count` requests with a page of its own. */
    errorPages: { status: 404, count: 0 },
    /**
     * For each call without an override after the traffic has moved, whether it still reaches the
     * version from before. As at Cloudflare, old and new answers are mixed.
     */
    lag: [true, false, false, false, false, true],
    /** Runs before each call to the API, which is named like `POST scripts/versions`. */
    beforeCall: async (_call: string): Promise<void> => undefined,
  }
  const getShares = () => deployments.at(-1)?.versions ?? []
  const getNumber = (id: string) => [...versions.keys()].indexOf(id) + 1
  const getLatest = () => [...versions.values()].at(-1)
  const created_on = new Date().toISOString()

  function describe(id: string) {
    const { secrets = {}, variables = [] } = versions.get(id) ?? {}
    const hidden = Object.keys(secrets).map((name) => ({ type: 'secret_text', name }))
    const bindings = [...variables, ...hidden]
    const resources = { script: { etag: id }, script_runtime: {}, bindings }
    return { id, metadata: { created_on, source: 'wrangler' }, resources }
  }

  async function upload(incoming: IncomingMessage, body: Buffer): Promise<string> {
    const headers = { 'content-type': incoming.headers['content-type'] ?? '' }
    const form = await new Response(new Uint8Array(body), { headers }).formData()
    const { main_module, bindings, keep_bindings = [] } = JSON.parse(String(form.get('metadata')))
    const id = randomUUID()
    const files: Record<string, string> = {}
    for (const [name, part] of form)
      if (typeof part !== 'string')
        files[name] = workspace.write(`${id}/${name}`, await part.text())
    const ofType = (type: string): Binding[] =>
      bindings.filter((each: Binding) => each.type === type)
    const toValues = (list: Binding[]) =>
      Object.fromEntries(list.map(({ name, text = '' }) => [name, text]))
    // A version inherits the secrets of the one that was uploaded before it, and on request its variables.
    const secrets = { ...getLatest()?.secrets, ...toValues(ofType('secret_text')) }
    const own = ofType('plain_text')
    const kept = keep_bindings.includes('plain_text') ? (getLatest()?.variables ?? []) : []
    const variables = [...kept.filter(({ name }) => !(name in toValues(own))), ...own]
    const metadata = Object.fromEntries(
      ofType('version_metadata').map(({ name }) => [name, { id }]),
    )
    const all = { ...secrets, ...toValues(variables), ...metadata }
    const worker = await startWorker(files[main_module]!, all)
    workspace.onClose(worker.close)
    versions.set(id, { worker, secrets, variables })
    return id
  }

  function deploy(shares: Share[], annotations: object = {}): void {
    const [from, to] = [getShares(), shares].map(findServing)
    if (from !== undefined && from !== to) behind = { id: from, calls: [...habits.lag] }
    deployments.push({ versions: shares, annotations, created_on: new Date().toISOString() })
    late = LATE_REQUESTS
  }

  /** Only a forced deployment may drop a version in favour of an older one that has other secrets. */
  function refuseOlderSecrets(shares: Share[]): void {
    const findNewest = (list: Share[]) =>
      Math.max(...list.map((each) => getNumber(each.version_id)))
    const [now, next] = [findNewest(getShares()), findNewest(shares)]
    const getSecrets = (number: number) => [...versions.values()][number - 1]?.secrets ?? {}
    const changed = Object.keys(getSecrets(now)).filter(
      (name) => getSecrets(now)[name] !== getSecrets(next)[name],
    )
    if (next < now && changed.length > 0)
      throw new Refusal(10220, `The following secrets have changed: ${changed.join(', ')}`)
  }

  async function answer(incoming: IncomingMessage): Promise<unknown> {
    const body = await readRequestBody(incoming)
    const { pathname, searchParams } = new URL(incoming.url ?? '', 'http://api.invalid')
    const call = `${incoming.method} ${pathname.replace(/^.*?\/workers\/|\/countersign\b/g, '')}`
    await habits.beforeCall(call)
    if (call === 'GET subdomain' && habits.hasSubdomain) return { subdomain: 'shop' }
    if (call === 'PUT scripts') {
      const version_id = await upload(incoming, body)
      deploy([{ version_id, percentage: 100 }])
      return { deployment_id: version_id }
    }
    if (versions.size === 0 || call === 'GET subdomain') throw new Refusal(10007, 'not found')
    if (call.startsWith('GET scripts/versions/')) {
      const id = call.slice(-36)
      if (getNumber(id) === versions.size && habits.missedReads-- > 0)
        throw new Refusal(100146, 'The requested Worker version could not be found.')
      return describe(id)
    }
    switch (call) {
      case 'GET services':
        return { default_environment: { script: { tag: 'tag', last_deployed_from: 'wrangler' } } }
      case 'GET workers':
        return { id: 'tag', subdomain: { enabled: isOnWorkersDev } }
      case 'POST scripts/versions':
        return describe(await upload(incoming, body))
      case 'GET scripts/versions':
        return { items: [...versions.keys()].map(describe) }
      case 'POST scripts/deployments': {
        const { versions: shares, annotations } = JSON.parse(String(body))
        if (searchParams.get('force') !== 'true') refuseOlderSecrets(shares)
        deploy(shares, annotations)
        return { id: randomUUID() }
      }
      case 'GET scripts/deployments':
        return { deployments: [{ id: 'last', source: 'wrangler', ...deployments.at(-1) }] }
      case 'POST scripts/subdomain':
        isOnWorkersDev = JSON.parse(String(body)).enabled
        return { enabled: isOnWorkersDev }
      case 'PUT scripts/secrets':
        if (getShares().some(({ version_id }) => getNumber(version_id) === versions.size)) return {}
        throw new Refusal(10215, "The latest version of your Worker isn't currently deployed.")
      default:
        return {}
    }
  }

  const api = createServer(async (incoming, outgoing) => {
    const { result, errors } = await answer(incoming).then(
      (result) => ({ result, errors: [] }),
      ({ code, message }: Refusal) => ({ result: null, errors: [{ code, message }] }),
    )
    outgoing
      .writeHead(errors.length === 0 ? 200 : 400, { 'content-type': 'application/json' })
      .end(JSON.stringify({ success: errors.length === 0, errors, messages: [], result }))
  })
  const edge = createTlsServer(tls, (incoming, outgoing) => {
    const { url, method, headers } = incoming
    if (!isOnWorkersDev) return outgoing.writeHead(404).end('There is nothing here yet')
    if (habits.errorPages.count-- > 0)
      return outgoing.writeHead(habits.errorPages.status).end('error')
    const shares = getShares()
    const override = headers['cloudflare-workers-version-overrides']
    const asked = shares.find(({ version_id }) => override === `countersign="${version_id}"`)
    const usual = override === undefined && behind.calls.shift() ? behind.id : findServing(shares)
    const id = asked && late-- <= 0 ? asked.version_id : usual
    const to = `${versions.get(id ?? '')?.worker.url}${url}`
    const passed = request(to, { method, headers, agent: false }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
    )
    return incoming.pipe(passed.on('error', () => outgoing.destroy()))
  })
  for (const server of [api, edge]) workspace.onClose(() => closeServer(server))
  return {
    habits,
    edgePort: await listenLocally(edge),
    env: {
      CLOUDFLARE_API_BASE_URL: `http://127.0.0.1:${await listenLocally(api)}`,
      CLOUDFLARE_API_TOKEN: 'test',
      CLOUDFLARE_ACCOUNT_ID: 'test',
    },
    /** Returns the deployments since the last call, as `VERSION@PERCENT` with the versions numbered from 1. */
    takeDeployments: () => {
      const taken = deployments.map(({ versions: shares }) =>
        shares.map((each) => `${getNumber(each.version_id)}@${each.percentage}`).join(' '),
      )
      const fresh = taken.slice(told)
      told = taken.length
      return fresh
    },
    getServing: () => getNumber(findServing(getShares()) ?? ''),
    /** Whether a cluster's call may still reach the version that served before. */
    isLagging: () => behind.calls.includes(true),
    isStaged: (number: number) =>
      getShares().some((each) => getNumber(each.version_id) === number && each.percentage === 0),
    countVersions: () => versions.size,
    /** A version by its number, with its ID. */
    getVersion: (number: number) => {
      const [id, version] = [...versions][number - 1]!
      return { id, ...version }
    },
    /** Gives a version all traffic, as somebody else would. */
    promote: (number: number) =>
      deploy([{ version_id: [...versions.keys()][number - 1]!, percentage: 100 }]),
  }
}
