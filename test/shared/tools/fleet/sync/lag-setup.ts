import { expect } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { connectLogin } from '#functions/adapters/cluster-login/connect.ts'
import { openLogin } from '#functions/adapters/cluster-login/open.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { readStatus } from '#shared/tools/fleet/status/status.ts'
import { syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { WebhookConfiguration } from '#shared/tools/webhook/types.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { deploymentOf, NOW, SEAL } from '#test/functions/policy-bundle/setup.ts'
import { policiesFor, SERVER, signal } from './order-setup.ts'

export const [OLD, NEW] = ['a'.repeat(40), 'b'.repeat(40)]
const CHANGES = {
  rotation: { tokens: [OLD, NEW], resources: 'pods' },
  leak: { tokens: [NEW], resources: 'pods' },
  policy: { tokens: [OLD], resources: 'pods secrets' },
}
const MAX_PAUSES = 10
export const FOR_EVER = 'o'.repeat(500)

/**
 * A synced cluster, whose functions have just been deployed with a change. `lag` has a letter for
 * each next call from this machine and from the API server: it reaches the old or the new version,
 * or none (x). Later calls reach the new one.
 */
export async function start(change: keyof typeof CHANGES) {
  const lag = { here: [] as string[], cluster: [] as string[] }
  const stored = new Map<string, WebhookConfiguration>()
  const listWebhooks = () => [...stored.values()].flatMap(({ webhooks }) => webhooks)

  async function call(from: keyof typeof lag, url: string, body: string) {
    const letter = lag[from].shift()
    if (letter === 'x') return new Response('', { status: 502 })
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    return ask((letter === 'o' ? before : current).app, new URL(url).pathname, init)
  }

  async function createPod(body: string) {
    const headers = new Headers()
    const review = createDryRunReview(JSON.parse(body), DRY_RUN_POD).body
    for (const { name, clientConfig, rules } of listWebhooks()) {
      if (!rules.some(({ resources }) => resources.includes('pods'))) continue
      const answer = await call('cluster', clientConfig.url!, review)
      if (answer.status !== 200) {
        const why = answer.status === 404 ? 'could not find the requested resource' : 'has failed'
        const message = `failed calling webhook "${name}": the server ${why}`
        return Response.json({ kind: 'Status', message, code: 500 }, { status: 500 })
      }
      for (const each of JSON.parse(await answer.text()).response.warnings)
        headers.append('warning', `299 - "${each}"`)
    }
    return Response.json({}, { headers })
  }

  const fetch: FetchPort = async (address, init) => {
    const { origin, pathname } = new URL(address)
    const body = String(init.body)
    if (origin !== SERVER) return call('here', address, body)
    if (init.method === 'POST') return createPod(body)
    if (init.method === 'PATCH') {
      stored.set(pathname, JSON.parse(body))
      return new Response(body)
    }
    const items = pathname.endsWith('/namespaces')
      ? [{ metadata: { name: 'default' } }]
      : [...stored].flatMap(([path, object]) => (path.startsWith(`${pathname}/`) ? object : []))
    return Response.json({ metadata: {}, items })
  }
  const env = { SEAL, KUBE: 'secret' }
  const platform = { env, fetch, log() {}, hash: nodeHash, maxBodyBytes: 1e6, now: () => NOW }

  async function release({ tokens, resources }: { tokens: string[]; resources: string }) {
    const controller = { server: SERVER, tokenEnv: 'KUBE', audit: true }
    const config = parseConfig({
      ...minimal,
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      clusters: [{ name: 'prod', tokens: tokens.map(hashOf), controller }],
    })
    const deployment = await deploymentOf(policiesFor(resources), config)
    const savedTokens = [{ file: 'prod.token', token: tokens.at(-1)! }]
    const app = createApp(deployment, platform, ALL_PHASES)
    return { deployment, cluster: config.clusters[0]!, savedTokens, app }
  }

  const before = await release({ tokens: [OLD], resources: 'pods' })
  let current = before
  let pauses = 0
  const waitForLag = async () => pauses < MAX_PAUSES && ++pauses > 0
  const options = { fetch, hash: nodeHash, signal, waitForLag }
  const client = await connectLogin(openLogin(before.cluster.controller!, platform), signal)
  const sync = () => {
    const { deployment, cluster, savedTokens } = current
    return syncCluster(deployment, cluster, client, { ...options, savedTokens, settleMs: 0 })
  }
  expect(await sync()).toMatchObject({ status: 'synced' })
  current = await release(CHANGES[change])
  return {
    sync,
    setLag: (here: string, cluster: string) =>
      Object.assign(lag, { here: [...here], cluster: [...cluster] }),
    countPauses: () => pauses,
    getToken: () => listWebhooks()[0]?.clientConfig.url?.split('/')[5],
    async listFailures() {
      const { problems } = await readStatus({
        ...options,
        ...current,
        connect: async () => client,
        readCaBundle: async () => undefined,
        commands: { kubectl: 'kubectl', sync: 'sync', update: 'sync', doctor: 'doctor' },
        version: '0',
        now: NOW,
        timeoutMs: 45_000,
      })
      return problems
        .map(({ type }) => type)
        .filter((type) => type === 'other-policies' || type === 'functions-down')
    },
  }
}
