import { parseJson, stringifyJson } from '#shared/json.ts'
import { createScriptedClient, scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { Random } from '#test/generator/random.ts'

// biome-ignore lint/suspicious/noExplicitAny: the comparison itself checks the shape of a case
export type Recorded = any

/** The version of the API server that the cases were recorded from. */
export const RECORDED_MINOR = 34

const authority = (name: string) => btoa(`-----BEGIN CERTIFICATE-----\n${name}\n`)

/** Sets up the cluster of a recorded case and sends its request. */
export async function playCase(recorded: Recorded): Promise<ChainResult> {
  const { given, request } = filledIn(recorded)
  const { answers, ...lists } = given
  const objects = [...Object.values<Recorded>(lists).flat(), ...RIGHTS].map((object) => ({
    object,
  }))
  const loaded = await loadChain({ objects, isComplete: true, minor: RECORDED_MINOR })
  if (!loaded.ok) throw new Error(loaded.errors.map(({ message }) => message).join('; '))
  const random = new Random(1)
  const ports = { answer: network(answers), startedAt: 1e12, random: () => random.next() }
  return loaded.chain.admit(requestOf(request), ports)
}

/** Replaces the placeholders for CA bundles and times. */
export function filledIn(value: Recorded): Recorded {
  const text = stringifyJson(value).replaceAll('<time>', '2026-01-01T00:00:00Z')
  return parseJson(text.replace(/(?<="caBundle":")(OTHER-)?CA(?=")/g, authority))
}

function requestOf({ query = {}, object, options, ...request }: Recorded) {
  const { timeout, labelSelector, force, ...others } = query
  const labels = labelSelector?.split(',').map((term: string) => term.split('='))
  return {
    ...request,
    object: object ?? undefined,
    options: { ...options, ...others, force: String(force) === 'true' },
    timeoutMs: timeout && Number.parseFloat(timeout) * (timeout.endsWith('ms') ? 1 : 1000),
    selector: labels && { matchLabels: Object.fromEntries(labels) },
  }
}

/** The hosts of the recording. Its answers go by path, which several webhooks may share. */
function network(answers: Recorded): WebhookClient {
  const scripts = Object.entries(answers).map(([path, script]) => [path, [script].flat()])
  const server = createScriptedClient({ ...Object.fromEntries(scripts), '*': [{}] })
  return async (call) => {
    const { hostname, pathname } = new URL(call.url)
    const error = connectionError(hostname, call)
    if (error === undefined) return server({ ...call, webhook: pathname })
    return { ...scriptedReply({ error }, call), by: 'network' }
  }
}

function connectionError(host: string, { isService, caBundle }: Recorded): string | undefined {
  const tls = 'tls: failed to verify certificate: x509:'
  if (isService) return `service "${host.split('.')[0]}" not found`
  if (host === 'closed.test') return 'dial tcp <address>: connect: connection refused'
  if (host === 'wrong-name.test') return `${tls} <the certificate is not for this name>`
  return caBundle === authority('CA') ? undefined : `${tls} certificate signed by unknown authority`
}

/** What the users of the recording were allowed to do. */
const RIGHTS = Object.entries({ alice: '*', bob: 'configmaps' }).flatMap(([name, resource]) => {
  const apiGroup = 'rbac.authorization.k8s.io'
  const common = { apiVersion: `${apiGroup}/v1`, metadata: { name } }
  const rules = [{ apiGroups: ['*'], resources: [resource], verbs: ['*'] }]
  const paths = resource === '*' ? [{ nonResourceURLs: ['*'], verbs: ['*'] }] : []
  const roleRef = { apiGroup, kind: 'ClusterRole', name }
  return [
    { ...common, kind: 'ClusterRole', rules: [...rules, ...paths] },
    {
      ...common,
      kind: 'ClusterRoleBinding',
      roleRef,
      subjects: [{ apiGroup, kind: 'User', name }],
    },
  ]
})
