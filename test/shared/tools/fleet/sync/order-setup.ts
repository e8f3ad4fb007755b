import { beforeEach, expect } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { connectLogin } from '#functions/adapters/cluster-login/connect.ts'
import { openLogin } from '#functions/adapters/cluster-login/open.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { createController } from '#functions/controller.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import type { FetchPort } from '#shared/ports.ts'
import { PAUSED_ANNOTATION } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { SETTLE_MS } from '#shared/tools/fleet/sync/run.ts'
import { syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { Webhook, WebhookConfiguration } from '#shared/tools/webhook/types.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { skipPauses, useHeldTimers } from '#test/fakes/timers.ts'
import { withVersion } from '#test/fakes/version.ts'
import { KEY, PLACE, store, useStore } from '#test/functions/policy-bundle/refresher-setup.ts'
import {
  bundleOf,
  configWith,
  deploymentOf,
  NOW,
  SEAL,
  TOKEN,
} from '#test/functions/policy-bundle/setup.ts'
import { POD_RULE, policyDocument } from '#test/shared/tools/webhook/policies.ts'

export const SERVER = 'https://api.shop.test'
export const { signal } = new AbortController()

/** One ValidatingPolicy for each of these resources. */
export function policiesFor(resources: string) {
  return resources.split(' ').map((name) => {
    const matchConstraints = { resourceRules: [{ ...POD_RULE, resources: [name] }] }
    return policyDocument({ name, isValidating: true, spec: { matchConstraints } })
  })
}

export interface Setup {
  /** What the functions run, and the webhooks were synced for: policy bundle 5. */
  running?: string
  /** Only the API server can call the functions. */
  isPrivate?: boolean
  /** The functions' report does not arrive. */
  isSilent?: boolean
  /** The functions are replaced by ones that find no policy bundle. */
  fallsBack?: boolean
}

/** Functions that follow a policy bundle, and an API server that holds their webhooks. */
export async function start({
  running = 'pods secrets',
  isPrivate,
  isSilent,
  fallsBack,
}: Setup = {}) {
  const controller = { server: SERVER, tokenEnv: 'KUBE', webhookTokenEnv: 'HOOK' }
  const cluster = {
    name: 'prod',
    tokens: [hashOf(TOKEN)],
    controller: { ...controller, sync: true, audit: true },
    ...(isPrivate && { webhooks: { service: 'shop/countersign' } }),
  }
  const config = configWith({ url: store.url + PLACE }, KEY, {}, { clusters: [cluster] })
  const deploy = (resources: string) => deploymentOf(policiesFor(resources), config)
  const publish = async (sequence: number, resources: string) =>
    store.put(PLACE, await bundleOf(await deploy(resources), KEY, { sequence }))
  const stored = new Map<string, WebhookConfiguration>()
  const listWebhooks = () => [...stored.values()].flatMap(({ webhooks }) => webhooks)

  let version: string | undefined
  let hasOtherSettings = false

  async function review(path: string, body: string) {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const own = await (await ask(app, path, init)).text()
    const text = hasOtherSettings ? own.replace(/ settings=\w+/, ' settings=0') : own
    const answer = JSON.parse(version ? withVersion(text, version) : text)
    if (isSilent) answer.response.warnings?.splice(1, 1)
    return answer
  }

  async function createPod(body: string) {
    const isForPods = ({ rules }: Webhook) => rules.some((each) => each.resources.includes('pods'))
    const headers = new Headers()
    for (const { clientConfig } of listWebhooks().filter(isForPods)) {
      const path = clientConfig.url ?? clientConfig.service!.path
      const { response } = await review(
        path,
        createDryRunReview(JSON.parse(body), DRY_RUN_POD).body,
      )
      for (const each of response.warnings) headers.append('warning', `299 - "${each}"`)
    }
    return Response.json({}, { headers })
  }

  const fetch: FetchPort = async (address, init) => {
    const { origin, pathname } = new URL(address)
    const body = String(init.body)
    if (origin === store.url) return globalThis.fetch(address, init)
    if (origin !== SERVER && isPrivate) throw new Error('ECONNREFUSED')
    if (origin !== SERVER) return Response.json(await review(pathname, body))
    if (init.method === 'POST') return createPod(body)
    if (init.method === 'PATCH') {
      stored.set(pathname, JSON.parse(body))
      return new Response(body)
    }
    const items = pathname.endsWith('/namespaces')
      ? [{ metadata: { name: 'default' } }]
      : [...stored].flatMap(([path, object]) => (path.startsWith(`${pathname}/`) ? object : []))
    return Response.json({ items })
  }
  const env = { SEAL, KUBE: 'secret', HOOK: TOKEN }
  const platform = { env, fetch, log() {}, hash: nodeHash, maxBodyBytes: 1e6, now: () => NOW }
  const embedded = await deploy('pods')
  let app = createApp(embedded, platform, ALL_PHASES)

  async function syncFiles(resources: string, mode: 'apply' | 'check' = 'apply') {
    const client = await connectLogin(openLogin(config.clusters[0]!.controller!, platform), signal)
    const code = { version: packageVersion() }
    const options = { ...platform, code, mode, token: TOKEN, signal, settleMs: 0 }
    return syncCluster(await deploy(resources), config.clusters[0]!, client, options)
  }

  await publish(5, running)
  await app.refresh?.()
  expect(await syncFiles(running)).toMatchObject({ status: 'synced' })
  if (fallsBack) {
    store.delete(PLACE)
    app = createApp(embedded, platform, ALL_PHASES)
    await app.refresh?.()
  }
  return {
    publish,
    syncFiles,
    /** From now on, the functions report this version. */
    reportVersion(name: string) {
      version = name
    },
    reportOtherSettings() {
      hasOtherSettings = true
    },
    /** Changes the webhooks in a way that a sync repairs. */
    tamper() {
      for (const webhook of listWebhooks()) webhook.timeoutSeconds = 1
    },
    pause() {
      for (const { metadata } of stored.values())
        Object.assign(metadata, { annotations: { [PAUSED_ANNOTATION]: 'true' } })
    },
    getPolicySet: async (resources: string) =>
      getClusterPolicies(await deploy(resources), {}, nodeHash).policySet,
    getWarnings: async (path: string): Promise<string[]> =>
      (await review(path, createDryRunReview({}, DRY_RUN_POD).body)).response.warnings,
    runNewController: () => createController(embedded, platform)('prod', signal),
    listSent: () =>
      listWebhooks()
        .flatMap(({ rules }) => rules.flatMap(({ resources }) => resources))
        .filter((each) => /^(pods|secrets|configmaps)$/.test(each))
        .sort()
        .join(' '),
  }
}

/** Registers the setup and cleanup for the tests of the calling file. */
export function useFunctions(): void {
  useStore()
  useHeldTimers((ms) => ms > 1000)
  // The API server in memory needs no time to learn of a write.
  beforeEach(() => skipPauses(SETTLE_MS))
}
