import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { createHttpsClient } from '#cli/http/webhook-client.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getKind, RESOURCES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'

const LISTED: Readonly<Record<string, string>> = {
  ...RESOURCES,
  Namespace: 'namespaces',
  Pod: 'pods',
}

/**
 * Serves each cluster below its name, and returns the URL. A cluster lists its objects, and takes
 * a dry-run Pod through the admission chain, which calls the cluster's webhooks over HTTPS.
 */
export async function startApiServers(
  workspace: Workspace,
  clusters: ReadonlyMap<string, readonly JsonObject[]>,
): Promise<string> {
  const client = createHttpsClient()

  async function admit(objects: readonly JsonObject[], pod: JsonObject, namespace?: string) {
    const chain = await createChain(objects.filter(({ kind }) => kind !== 'Pod'))
    const request = toChainRequest(
      { operation: 'CREATE', object: pod, dryRun: true, ...(namespace && { namespace }) },
      chain.cluster.catalog,
    )
    const { answer } = client
    return chain.admit(request, { answer, startedAt: Date.now(), random: Math.random })
  }

  async function respond(request: IncomingMessage, response: ServerResponse) {
    const { pathname } = new URL(request.url ?? '', 'http://api')
    const objects = clusters.get(pathname.split('/')[1] ?? '') ?? []
    const namespace = /\/namespaces\/([^/]+)\//.exec(pathname)?.[1]
    response.setHeader('content-type', 'application/json')
    if (request.method === 'GET') {
      const items = objects
        .filter((each) => pathname.endsWith(`/${LISTED[getKind(each)]}`))
        .filter((each) => !namespace || stringAt(each, 'metadata', 'namespace') === namespace)
      return response.end(JSON.stringify({ metadata: {}, items }))
    }
    const pod = JSON.parse((await readRequestBody(request)).toString())
    const { verdict, status, object, warnings } = await admit(objects, pod, namespace)
    const warning = warnings.map((text) => `299 - ${JSON.stringify(text)}`)
    const body = verdict === 'admitted' ? object : { kind: 'Status', ...status }
    return response.setHeader('warning', warning).writeHead(status.code).end(JSON.stringify(body))
  }

  const server = createServer(respond)
  workspace.onClose(() => {
    client.close()
    return closeServer(server)
  })
  return `http://127.0.0.1:${await listenLocally(server)}`
}
