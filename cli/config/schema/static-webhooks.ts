import { isRecord } from '#shared/json.ts'
import { FIRST_STATIC_MINOR } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import type { Issue } from './values.ts'

/** Checks that a cluster with `webhooks.flavour: static` has nothing that static webhooks cannot do. */
export function checkStaticWebhooks({
  webhooks,
  replacements,
  kubernetes,
}: Record<string, unknown>): Issue[] {
  if (!isRecord(webhooks) || webhooks.flavour !== 'static') return []
  const minor = typeof kubernetes === 'string' ? /^1\.(\d+)$/.exec(kubernetes)?.[1] : undefined
  return [
    replacements !== undefined &&
      'static webhooks cannot use the verified list, because they are called before any sidecar injector: remove replacements, or this key',
    Number(minor) < FIRST_STATIC_MINOR &&
      `static webhooks need Kubernetes 1.${FIRST_STATIC_MINOR} or newer, and the cluster has ${kubernetes}: correct kubernetes, or remove this key`,
    typeof webhooks.service === 'string' &&
      'static webhooks can call only URLs: remove webhooks.service, or this key',
  ]
    .filter((message) => message !== false)
    .map((message) => ({ path: ['webhooks', 'flavour'], message }))
}
