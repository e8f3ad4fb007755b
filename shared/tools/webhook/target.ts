import type { Endpoints } from '../../deployment/endpoints.ts'
import { AdmissionError } from '../../errors.ts'
import type { WebhookTarget } from './types.ts'

/**
 * The webhooks' target: the endpoint's URLs, or an in-cluster Service that forwards to them.
 * `below` is the path with cluster and token. Throws `COMMAND_FAILED` if `service` is malformed or
 * the functions are on different hosts.
 */
export function resolveTarget(
  { service }: { service?: string | false },
  { mutate, validate }: Endpoints,
  below: string,
): WebhookTarget {
  if (service === undefined || service === false) {
    return { kind: 'url', base: { mutate: mutate + below, validate: validate + below } }
  }
  const { namespace, name, port } =
    /^(?<namespace>[^/:]+)\/(?<name>[^/:]+)(?::(?<port>[0-9]+))?$/.exec(service)?.groups ?? {}
  if (namespace === undefined || name === undefined) {
    throw refusal(`--service ${service}: expected namespace/name or namespace/name:port`)
  }
  if (new URL(mutate).host !== new URL(validate).host) {
    throw refusal(
      `--service ${service}: a Service is one host, but endpoint has a URL for each function: remove --service, or set endpoint to a single URL`,
    )
  }
  const pathOf = (url: string) => `${new URL(url).pathname.replace(/\/+$/, '')}${below}`
  return {
    kind: 'service',
    namespace,
    name,
    ...(port !== undefined && { port: Number(port) }),
    path: { mutate: pathOf(mutate), validate: pathOf(validate) },
  }
}

function refusal(message: string): AdmissionError {
  return new AdmissionError('COMMAND_FAILED', message)
}
