import { badInput } from '#cli/common/errors.ts'
import { readCaBundle } from '#cli/common/webhooks/ca.ts'
import { createHttpsClient } from '#cli/http/webhook-client.ts'
import { didYouMean } from '#shared/edit-distance.ts'
import { objectAt } from '#shared/json/fields.ts'
import { isJsonObject } from '#shared/json.ts'
import type { ClusterState } from '#shared/tools/apiserver/context.ts'
import type { HookCall, HookReply, WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { type GivenHook, parseServiceUrl } from './hooks.ts'
import type { SimulateOptions } from './options.ts'

/** Calls real webhooks, as far as the options allow. */
export interface WebhookNetwork {
  answer: WebhookClient
  /** Sets the cluster's objects for the calls that follow. */
  use(cluster: ClusterState): void
  isForwarded(call: HookCall): boolean
  close(): void
}

/** Throws `CONFIG_INVALID` for a `--forward` or `--ca` that cannot be used. */
export async function createWebhookNetwork(
  options: SimulateOptions,
  hooks: readonly GivenHook[],
  notes: Set<string>,
): Promise<WebhookNetwork> {
  const forwards = new Map(options.forward?.map((text) => getForward(text, hooks)))
  const forwardTo = (url: string) => forwards.get(parseServiceUrl(url)?.service ?? '')
  const ca = options.ca === undefined ? undefined : await readCaBundle(options.ca, Date.now())
  const https = createHttpsClient({ connectTo: ({ href }) => forwardTo(href) })
  let cluster: ClusterState | undefined
  const answer: WebhookClient = async (call) => {
    const forward = forwardTo(call.url)
    const { service } = parseServiceUrl(call.url) ?? {}
    if (!forward && (call.isService || service)) return serviceReply(service, cluster)
    // Whoever writes an input chooses its URLs, and a call carries the object with any Secret data.
    const host = URL.parse(call.url)?.hostname
    if (!forward && !options.callHost?.some((each) => each.toLowerCase() === host))
      return createUncalledReply(
        `it is called only if --call-host names the host of its URL${host ? `, ${host}` : ''}`,
      )
    const sent = withoutSideEffects(call)
    if (sent === undefined)
      return createUncalledReply(
        `with sideEffects ${call.sideEffects}, it is not called, because a call could change something`,
      )
    const { reply, isUnreached } = await https.send(
      forward && ca ? { ...sent, caBundle: ca.base64 } : sent,
    )
    // A port-forward that is not running does not mean that the webhook is down.
    if (forward && isUnreached && reply.type === 'failure')
      return createUncalledReply(`--forward ${service}: ${reply.message}`)
    if (sent !== call && !isUnreached)
      notes.add(`${call.webhook} was sent dryRun: true, so that the call has no side effects`)
    if (isUnreached || reply.type === 'timeout')
      notes.add(
        `${call.webhook} is unreachable from this machine; the API server may still reach it`,
      )
    return reply
  }
  const use = (state: ClusterState) => {
    cluster = state
  }
  return { answer, use, isForwarded: ({ url }) => forwardTo(url) !== undefined, close: https.close }
}

/** Every cluster has the Service `kubernetes`, so its presence shows that Services were given. */
function serviceReply(service: string | undefined, cluster: ClusterState | undefined): HookReply {
  const services = { group: '', resource: 'services' }
  const [namespace = '', name] = service?.split('/') ?? []
  const isKnown = cluster?.isComplete && cluster.get(services, 'default', 'kubernetes')
  if (name && isKnown && !cluster.get(services, namespace, name)) {
    return { by: 'not called', type: 'failure', message: `service "${name}" not found`, ms: 0 }
  }
  return createUncalledReply('its Service can be reached only inside the cluster')
}

function createUncalledReply(reason: string): HookReply {
  return { by: 'nobody', type: 'unknown', reason }
}

/** Undefined if the webhook does not promise to honour a dry run. */
function withoutSideEffects(call: HookCall): HookCall | undefined {
  const { sideEffects, review } = call
  if (sideEffects === 'None') return call
  if (sideEffects !== 'NoneOnDryRun') return undefined
  const request = objectAt(review, 'request')
  if (review === undefined || request.dryRun === true) return call
  const options = isJsonObject(request.options) ? { ...request.options, dryRun: ['All'] } : null
  return { ...call, review: { ...review, request: { ...request, dryRun: true, options } } }
}

function getForward(
  text: string,
  hooks: readonly GivenHook[],
): [service: string, address: { host: string; port: number }] {
  const [, service, address] = /^([^/=]+\/[^/=]+)=(?:https:\/\/)?([^/@?#]+)\/?$/.exec(text) ?? []
  if (service === undefined || !URL.canParse(`https://${address}`)) {
    throw badInput('--forward: expected namespace/name=https://host:port, without a path')
  }
  const known = hooks.flatMap((hook) => hook.service ?? [])
  if (!known.includes(service))
    throw badInput(`--forward: no webhook calls ${service}${didYouMean(service, known)}`)
  const { hostname, port } = new URL(`https://${address}`)
  return [service, { host: hostname, port: Number(port || 443) }]
}
