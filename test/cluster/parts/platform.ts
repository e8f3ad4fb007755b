import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Agent, createServer, request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { vi } from 'vitest'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { readRequestBody } from '#cli/http/loopback.ts'
import { kubeconfig, startApiServer } from './control-plane.ts'
import { ADMISSION } from './sync.ts'
import type { Workspace } from './workspace.ts'

interface Rule {
  apiGroups: string[]
  resources: string[]
}

interface Matching {
  namespaceSelector?: { matchExpressions?: object[] }
  rules?: Rule[]
  resourceRules?: Rule[]
}

interface Written {
  kind?: string
  webhooks?: Matching[]
  spec?: { matchConstraints?: Matching }
}

/** What a platform does, as its owner describes it. It is written down apart from the product's table. */
export interface Played {
  gitVersion?: string
  /** Objects that the platform keeps in every cluster, by the path of their collection. */
  objects?: Record<string, { metadata: { name: string } }>
  systemLabels?: Record<string, string>
  /** The terms that it adds to the selectors of these kinds. */
  adds?: { kinds: RegExp; terms: object[] }
  /** True for an object that it does not store. */
  rejects?: (kind: string, rules: Rule[]) => boolean
  /** The namespaces in which it refuses writes, and the name of the policy that does so. */
  forbids?: { policy: string; namespaces: string[] }
}

/**
 * A real API server that plays one platform after another. No admission plugin is called for webhook
 * configurations or `/version`, so a proxy in front of it does that part.
 */
export async function startPlatform(workspace: Workspace, tls: DevCertificates, context: string) {
  const plane = await startApiServer(workspace, tls, ['--disable-admission-plugins=ServiceAccount'])
  const { clusters, users } = JSON.parse(readFileSync(`${workspace.folder}/.kube/config`, 'utf8'))
  const agent = new Agent({ ca: tls.ca, keepAlive: true })
  let played: Played = {}
  let created: string[] = []
  /** The path of every write that has arrived. */
  const writes: string[] = []

  const proxy = createServer({ key: tls.key, cert: tls.cert }, async (incoming, response) => {
    const { method = 'GET', url = '' } = incoming
    const answer = (code: number, body: object): void => {
      response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body))
    }
    let body = (await readRequestBody(incoming)).toString('utf8')
    if (method !== 'GET') writes.push(url)
    if (url === '/version' && played.gitVersion)
      return answer(200, { major: '1', minor: '34', gitVersion: played.gitVersion })
    if (url.startsWith(ADMISSION) && body !== '') {
      const object: Written = JSON.parse(body)
      if (!rewrite(object, played)) return answer(403, { kind: 'Status', message: 'rejected' })
      body = JSON.stringify(object)
    }
    const { 'transfer-encoding': _, ...rest } = incoming.headers
    const headers = { ...rest, 'content-length': Buffer.byteLength(body) }
    request(clusters[0].cluster.server + url, { method, headers, agent }, (answered) =>
      answered.pipe(response.writeHead(answered.statusCode!, answered.headers)),
    )
      .on('error', () => response.destroy())
      .end(body)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  workspace.onClose(async () => proxy.close().closeAllConnections())
  const server = `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const { token } = users[0].user
  const contexts = [{ name: context, context: { cluster: 'test', user: 'test' } }]
  const config = { ...kubeconfig(server, tls.ca, token), contexts, 'current-context': context }
  workspace.write('.kube/config', config)

  async function create(path: string, object: { metadata: { name: string } }) {
    await plane.api('POST', path, object)
    created.push(`${path}/${object.metadata.name}`)
  }

  const label = (labels: object) =>
    plane.api('PATCH', '/api/v1/namespaces/kube-system', { metadata: { labels } })
  const isWritable = async (namespace: string) => {
    const path = `/api/v1/namespaces/${namespace}/configmaps?dryRun=All`
    return (await plane.send('POST', path, { metadata: { name: 'try' } })).code === 201
  }

  /** Takes away what the last platform had, and waits until this one is in force. */
  async function play(next: Played): Promise<void> {
    for (const path of created) await plane.send('DELETE', path)
    await label(Object.fromEntries(Object.keys(played.systemLabels ?? {}).map((k) => [k, null])))
    await vi.waitUntil(() => isWritable('kube-system'), 60_000)
    ;[played, created] = [next, []]
    await label(next.systemLabels ?? {})
    for (const [path, object] of Object.entries(next.objects ?? {})) await create(path, object)
    for (const [path, object] of next.forbids ? refuseWrites(next.forbids) : [])
      await create(path, object)
    await vi.waitUntil(async () => (await isWritable('kube-system')) === !next.forbids, 60_000)
    writes.length = 0
  }

  return { ...plane, server, token, writes, play }
}

/** Adds the platform's terms. False if it rejects the object. */
function rewrite({ kind = '', webhooks = [], spec }: Written, { adds, rejects }: Played): boolean {
  const parts = [...webhooks, ...(spec?.matchConstraints ? [spec.matchConstraints] : [])]
  for (const part of adds?.kinds.test(kind) ? parts : []) {
    const own = part.namespaceSelector?.matchExpressions ?? []
    const more = adds!.terms.filter((term) => !JSON.stringify(own).includes(JSON.stringify(term)))
    part.namespaceSelector = { ...part.namespaceSelector, matchExpressions: [...own, ...more] }
  }
  const rules = parts.flatMap((part) => part.rules ?? part.resourceRules ?? [])
  return !rejects?.(kind, rules)
}

function refuseWrites({ policy, namespaces }: NonNullable<Played['forbids']>) {
  const all = ['*']
  const matchConstraints = {
    namespaceSelector: {
      matchExpressions: [
        { key: 'kubernetes.io/metadata.name', operator: 'In', values: namespaces },
      ],
    },
    resourceRules: [
      { apiGroups: all, apiVersions: all, operations: all, resources: all, scope: 'Namespaced' },
    ],
  }
  const validations = [{ expression: 'false', message: 'the namespace is managed' }]
  const binding = { policyName: policy, validationActions: ['Deny'] }
  return Object.entries({
    [`${ADMISSION}/validatingadmissionpolicies`]: {
      metadata: { name: policy },
      spec: { matchConstraints, validations },
    },
    [`${ADMISSION}/validatingadmissionpolicybindings`]: {
      metadata: { name: `${policy}-binding` },
      spec: binding,
    },
  })
}
