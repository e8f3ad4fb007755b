import { createServer } from 'node:https'
import { vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import type { ChainRequest } from '#shared/tools/apiserver/types.ts'
import type { HookCall, WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import {
  appliesLabel,
  boundPolicy,
  KITE,
  KITES,
  resourceOf,
  type Scenario,
  staged,
} from '#test/shared/tools/apiserver/scenarios/scenario.ts'
import { MUTATING_POLICY_FLAGS, startApiServer } from './control-plane.ts'
import { startNeighbours } from './neighbours.ts'
import type { Workspace } from './workspace.ts'

const METHODS = { CREATE: 'POST', CONNECT: 'POST', UPDATE: 'PUT', DELETE: 'DELETE', GET: 'GET' }
const PATCH_TYPES = {
  json: 'json-patch+json',
  merge: 'merge-patch+json',
  strategic: 'strategic-merge-patch+json',
  apply: 'apply-patch+yaml',
}

function pathOf(request: Pick<ChainRequest, 'resource' | 'namespace' | 'name' | 'subresource'>) {
  const {
    resource: { group, version, resource },
    namespace,
    name,
    subresource,
  } = request
  const parts = [group ? '/apis' : '/api', group, version, namespace && 'namespaces', namespace]
  return [...parts, resource, name, subresource].filter(Boolean).join('/')
}

/** A real API server, and an HTTPS server that plays the scripted webhooks of one scenario at a time. */
export async function startScenarioServer(workspace: Workspace) {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const { api, send } = await startApiServer(workspace, tls, MUTATING_POLICY_FLAGS)
  const { inForce } = await startNeighbours(workspace, tls, api)
  let current: { answer: WebhookClient; calls: HookCall[]; path: string }

  const server = createServer(tls, async (incoming, outgoing) => {
    const body = (await readRequestBody(incoming)).toString('utf8')
    const url = new URL(incoming.url!, origin)
    const webhook = `${url.pathname.split('/').at(-1)}.hooks.test`
    const call = { webhook, url: url.href, ...(body && { review: JSON.parse(body) }) } as HookCall
    const scenario = current
    scenario.calls.push(call)
    const reply = await scenario.answer(call)
    if (reply.concurrentChange) {
      // The other client passes the same webhooks, which neither count nor script its calls.
      current = { ...scenario, answer: createScriptedClient({ '*': [{}] }), calls: [] }
      await api('PATCH', scenario.path, reply.concurrentChange)
      current = scenario
    }
    if (reply.type === 'response') outgoing.writeHead(reply.status, reply.headers).end(reply.body)
  })
  workspace.onClose(() => closeServer(server))
  const origin = `https://127.0.0.1:${await listenLocally(server)}`

  const create = (object: JsonObject) => {
    const namespace = stringAt(object, 'metadata', 'namespace')
    return api('POST', pathOf({ resource: resourceOf(object), namespace }), object)
  }
  await create(KITES)
  await vi.waitFor(() => api('GET', '/apis/toys.test/v1/kites'), 60_000)

  function submit(request: ChainRequest) {
    const { operation, patch, object, options } = request
    const all = { ...options, ...(request.dryRun && { dryRun: ['All'] }) }
    if (operation === 'DELETE') return send('DELETE', pathOf(request), all)
    const url = `${pathOf(request)}?${new URLSearchParams(all as Record<string, string>)}`
    if (patch === undefined) return send(METHODS[operation], url, object)
    return send('PATCH', url, patch.body as object, `application/${PATCH_TYPES[patch.type]}`)
  }

  /** Policies are in force once a marker that was written after them is. */
  async function enforce(policies: readonly JsonObject[], name: string): Promise<void> {
    const labels = { marker: name }
    const marker = boundPolicy(name, appliesLabel('seen'), {
      objectSelector: { matchLabels: labels },
    })
    for (const object of [...policies, ...marker]) await create(object)
    // A custom resource, because the API server needs a while to publish its schema for policies.
    const path = '/apis/toys.test/v1/namespaces/default/kites?dryRun=All'
    const probe = { ...KITE, metadata: { name, labels } }
    await vi.waitUntil(
      async () => (await send('POST', path, probe)).text.includes('"seen"'),
      60_000,
    )
  }

  let count = 0
  return async (scenario: Scenario) => {
    const namespace = `site${count++}`
    const site = { namespace, origin, caBundle: btoa(tls.ca) }
    const { objects, configurations, policies, answers, request } = staged(scenario, site)
    const account = {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'default', namespace },
    }
    for (const object of [objects[0]!, account, ...objects.slice(1), ...configurations])
      await create(object)
    if (policies.length > 0) await enforce(policies, `after-${namespace}`)
    await inForce()
    current = { answer: createScriptedClient(answers), calls: [], path: pathOf(request) }
    const answered = await submit(request)
    for (const each of configurations)
      await send('DELETE', pathOf({ resource: resourceOf(each), name: namespace }))
    return { ...answered, site, calls: current.calls }
  }
}
