import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'

/** The parts of the path of one of Countersign's webhooks. */
interface OwnRoute {
  cluster: string
  token: string
  /** The path from the scope on, such as `/ivpol`, with any query. */
  rest: string
}

/** A webhook among the inputs. */
export interface GivenHook {
  name: string
  /** `namespace/name`. */
  service: string | undefined
  own: OwnRoute | undefined
}

export function findHooks(objects: readonly InputObject[]): GivenHook[] {
  return objects
    .filter(({ object }) => stringAt(object, 'kind').endsWith('WebhookConfiguration'))
    .flatMap(({ object }) => objectsAt(object, 'webhooks'))
    .map((webhook) => {
      const { url, service } = objectAt(webhook, 'clientConfig')
      return {
        name: stringAt(webhook, 'name'),
        service: service
          ? `${stringAt(service, 'namespace')}/${stringAt(service, 'name')}`
          : parseServiceUrl(`${stringAt(url)}/`)?.service,
        own: parseOwnRoute(stringAt(url) || stringAt(service, 'path')),
      }
    })
}

/** Names and hosts can be chosen freely, so the path is what identifies our webhooks. */
export function parseOwnRoute(url: string): OwnRoute | undefined {
  const [, cluster, token, rest] =
    /\/v1\/([^/]+)\/([^/]+)(\/n?(?:i?v|m)pol\/(?:mutate|validate)\b.*)/s.exec(url) ?? []
  return cluster && token && rest ? { cluster, token, rest } : undefined
}

/** The Service that a URL leads to, as `namespace/name`, and its port. */
export function parseServiceUrl(url: string): { service: string; port: string } | undefined {
  const [, name, namespace, port = '443'] =
    /^https:\/\/([^./]+)\.([^./]+)\.svc(?::(\d+))?\//.exec(url) ?? []
  return name === undefined ? undefined : { service: `${namespace}/${name}`, port }
}
