import { fieldAt } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { formatApiVersion } from '#shared/tools/apiserver/api-version.ts'
import type { ServedResource } from '#shared/tools/apiserver/catalog.ts'
import type { ClusterState } from '#shared/tools/apiserver/context.ts'
import { getInVersion } from '#shared/tools/apiserver/input/target.ts'
import { bareNamespace, SYSTEM_NAMESPACES } from '#shared/tools/apiserver/server/cluster.ts'
import { resourceText } from '#shared/tools/apiserver/status.ts'
import type { SimulateSession } from '../options.ts'

const ROUTE =
  /^\/(?:api|apis\/([^/]+))\/([^/]+)(?:(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?)?$/

/** Answers the GET requests of policies from the simulated cluster. */
export class ClusterLookups {
  readonly #kinds: readonly string[]
  readonly #session: SimulateSession
  #cluster: ClusterState | undefined

  /** Discovery lists those of `kinds` that the cluster serves. */
  constructor(kinds: readonly string[], session: SimulateSession) {
    this.#kinds = kinds
    this.#session = session
  }

  use(cluster: ClusterState): void {
    this.#cluster = cluster
  }

  answer({ pathname, searchParams }: URL): Response {
    const [, group = '', version = '', namespace = '', resource, name] =
      ROUTE.exec(decodeURIComponent(pathname)) ?? []
    const apiVersion = formatApiVersion({ group, version })
    if (resource === undefined) return json(200, { resources: this.#discovered(apiVersion) })
    const cluster = this.#cluster
    const served = cluster?.catalog.resource({ group, version, resource })
    if (cluster === undefined || served === undefined) return absent({})
    const read = (object: JsonObject) => {
      this.#session.masker.lookedUp(object)
      return getInVersion(served, object, cluster.catalog)
    }
    if (name !== undefined) {
      const found = cluster.get(served.gvr, namespace, name) ?? this.#assumed(served, name)
      return found === undefined ? absent({ name }) : json(200, read(found))
    }
    this.#note(`listed ${resourceText(served.gvr)}, and saw only those that were given`)
    const terms = searchParams.get('labelSelector')?.split(',') ?? []
    const items = cluster
      .list(served.gvr, namespace)
      .filter((object) => terms.every((term) => hasLabel(object, term)))
    return json(200, {
      apiVersion,
      kind: `${served.kind.gvk.kind}List`,
      metadata: {},
      items: items.map(read),
    })
  }

  #discovered(apiVersion: string): JsonObject[] {
    return this.#kinds.flatMap((kind) => {
      const served = this.#cluster?.catalog.resourceOf(apiVersion, kind)
      return served === undefined ? [] : [{ kind, name: served.gvr.resource }]
    })
  }

  #assumed({ gvr }: ServedResource, name: string): JsonObject | undefined {
    this.#note(`looked up ${resourceText(gvr)} "${name}", which was not given`)
    const mayExist = !this.#cluster?.isComplete || SYSTEM_NAMESPACES.has(name)
    return resourceText(gvr) === 'namespaces' && mayExist ? bareNamespace(name) : undefined
  }

  #note(what: string): void {
    if (!this.#cluster?.isComplete) this.#session.notes.add(`a policy ${what}`)
  }
}

function hasLabel(object: JsonObject, term: string): boolean {
  const [key = '', value] = term.split('=')
  return fieldAt(object, 'metadata', 'labels', key) === value
}

function absent(details: JsonObject): Response {
  return json(404, { kind: 'Status', reason: 'NotFound', details })
}

function json(status: number, body: JsonObject): Response {
  return new Response(stringifyJson(body), {
    status,
    headers: { 'content-type': 'application/json' },
  })
}
