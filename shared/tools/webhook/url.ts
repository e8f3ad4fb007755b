import type { ExpandNames } from '../../deployment/url-names.ts'
import { stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { POLICY_SCOPES, type PolicyScope } from '../../policy/types.ts'
import { parseUrlSegments, type UrlSegments } from '../../policy/url-segments.ts'
import type { WebhookPhase } from './types.ts'

/** Matches the end of a Countersign webhook URL; the endpoint may add a path prefix. */
const ROUTE = /\/v1\/([^/]+)\/([^/]+)\/(n?(?:i?v|m)pol)\/(mutate|validate)(?:\/.*)?$/

/** What the URL or Service path of one of our webhooks says. */
export interface WebhookUrl {
  /** From `/v1/` on, as the functions see it. It contains the token. */
  path: string
  cluster: string
  token: string
  scope: PolicyScope
  phase: WebhookPhase
}

/** Undefined for a webhook that does not call Countersign. */
export function parseWebhookUrl(webhook: JsonObject): WebhookUrl | undefined {
  const called =
    stringAt(webhook, 'clientConfig', 'url') || stringAt(webhook, 'clientConfig', 'service', 'path')
  const [path, cluster = '', token = '', segment, phase] = ROUTE.exec(called) ?? []
  const scope = toScope(segment)
  if (path === undefined || scope === undefined) return undefined
  return {
    path,
    cluster,
    token,
    scope,
    phase: phase === 'validate' ? 'validate' : 'mutate',
  }
}

export function toScope(segment: string | undefined): PolicyScope | undefined {
  return Object.values(POLICY_SCOPES).find((scope) => scope === segment)
}

/** True for a path segment that needs no escaping. */
export function isUrlToken(text: string): boolean {
  return /^(?!\.{1,2}$)[A-Za-z0-9._~-]+$/.test(text)
}

/**
 * The scope, the phase and the policy names in a webhook's URL. A short name stays among them unless
 * `expand` knows it, and may then stand for any policies.
 */
export function getRoute(webhook: JsonObject, expand?: ExpandNames): string[] {
  const url = parseWebhookUrl(webhook)
  if (url === undefined) return []
  const names = readSegments(url)
  return [url.scope, url.phase, ...(expand?.(url.scope, names) ?? names).policies]
}

/** What the URL has after its phase. */
export function readSegments({ path }: WebhookUrl): UrlSegments {
  return parseUrlSegments(path.split('/').slice(6))
}
