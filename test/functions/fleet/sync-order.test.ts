import { expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { connectLogin } from '#functions/adapters/cluster-login/connect.ts'
import { openLogin } from '#functions/adapters/cluster-login/open.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { createController } from '#functions/controller.ts'
import { getClusterPolicies } from '#functions/deployment/deployment.ts'
import { toRunRecord } from '#functions/fleet/run-record.ts'
import { syncCluster } from '#functions/fleet/sync.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { PROBE_POD } from '#shared/admission/probe.ts'
import { findProbeReports } from '#shared/admission/probe-report.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createDryRunReview } from '#shared/tools/fleet/dry-run.ts'
import type { Webhook, WebhookConfiguration } from '#shared/tools/webhook/types.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { POD_RULE, policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { KEY, PLACE, store, useStore } from '../policy-bundle/refresher-setup.ts'
import { bundleOf, configWith, deploymentOf, NOW, SEAL, TOKEN } from '../policy-bundle/setup.ts'

useStore()
// The controller pauses for a second after a write.
useHeldTimers((ms) => ms > 1000)

const SERVER = 'https://api.shop.test'
const { signal } = new AbortController()

/** One ValidatingPolicy for each of these resources. */
function policiesFor(resources: string) {
  return resources.split(' ').map((name) => {
    const matchConstraints = { resourceRules: [{ ...POD_RULE, resources: [name] }] }
    return policyDocument({ name, isValidating: true, spec: { matchConstraints } })
  })
}

interface Setup {
  /** What the functions run, and the webhooks were synced for: policy bundle 5. */
  running?: string
  /** Only the API server can call the functions. */
  isPrivate?: boolean
  /** The functions are from before the second warning. */
  isOld?: boolean
  /** The functions are replaced by ones that find no policy bundle. */
  fallsBack?: boolean
}

/** Functions that follow a policy bundle, and an API server that holds their webhooks. */
async function start({ running = 'pods secrets', isPrivate, isOld, fallsBack }: Setup = {}) {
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

  async function review(path: string, body: string) {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const answer = JSON.parse(await (await ask(app, path, init)).text())
    if (isOld) answer.response.warnings?.splice(1, 1)
    return answer
  }

  async function createPod(body: string) {
    const isForPods = ({ rules }: Webhook) => rules.some((each) => each.resources.includes('pods'))
    const headers = new Headers()
    for (const { clientConfig } of listWebhooks().filter(isForPods)) {
      const path = clientConfig.url ?? clientConfig.service!.path
      const { response } = await review(path, createDryRunReview(JSON.parse(body), PROBE_POD).body)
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

  async function syncFiles(resources: string) {
    const client = await connectLogin(openLogin(config.clusters[0]!.controller!, platform), signal)
    const options = { ...platform, token: TOKEN, signal, settleMs: 0 }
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
    getPolicySet: async (resources: string) =>
      getClusterPolicies(await deploy(resources), {}, nodeHash).policySet,
    getWarnings: async (path: string): Promise<string[]> =>
      (await review(path, createDryRunReview({}, PROBE_POD).body)).response.warnings,
    runNewController: () => createController(embedded, platform)('prod', signal),
    listSent: () =>
      listWebhooks()
        .flatMap(({ rules }) => rules.flatMap(({ resources }) => resources))
        .filter((each) => /^(pods|secrets|configmaps)$/.test(each))
        .sort()
        .join(' '),
  }
}

test.each<[string, Setup, string]>([
  ['asks the functions', {}, 'pods'],
  ['asks through the API server', { isPrivate: true }, 'pods'],
  ['would only add a policy', {}, 'configmaps pods secrets'],
  ['would change nothing', {}, 'pods secrets'],
])('a new controller that %s refuses an older bundle', async (_, setup, resources) => {
  const world = await start(setup)
  await world.publish(4, resources)
  const { errors, audit } = await world.runNewController()
  expect(errors).toEqual([expect.stringMatching(/serves policy bundle 4, but .* run bundle 5/)])
  expect([world.listSent(), audit]).toEqual(['pods secrets', undefined])
})

test.each<[string, Setup, number, string, RegExp]>([
  ['are too old to report', { isOld: true }, 6, 'pods', /run policy set \w+, which may be newer/],
  ['are too old, and private', { isOld: true, isPrivate: true }, 6, 'pods', /did not say/],
  ['use the same embedded policies', { fallsBack: true }, 4, 'pods', /has not loaded its policy/],
  ['run another bundle of that sequence', {}, 5, 'pods', /of bundle 5, which may be newer/],
  [
    'are private and are sent no Pod',
    { isPrivate: true, running: 'configmaps secrets' },
    6,
    'configmaps',
    /did not say/,
  ],
])('it removes nothing if the functions %s', async (_, setup, sequence, resources, why) => {
  const world = await start(setup)
  const before = world.listSent()
  await world.publish(sequence, resources)
  const { sync, warnings } = await world.runNewController()
  expect([world.listSent(), sync?.outcome]).toEqual([before, 'drift'])
  const warning = warnings.find((each) => each.startsWith('nothing was written'))
  expect(warning).toMatch(/enforce less for .*secrets/)
  expect(warning).toMatch(why)
})

test.each<[string, Setup, string]>([
  ['removes for a newer bundle', {}, 'pods'],
  ['removes for a newer bundle, told through the API server', { isPrivate: true }, 'pods'],
  ['adds while it cannot tell', { isPrivate: true, running: 'secrets' }, 'configmaps secrets'],
])('it %s', async (_, setup, resources) => {
  const world = await start(setup)
  await world.publish(6, resources)
  const { sync } = await world.runNewController()
  expect([world.listSent(), sync?.outcome]).toEqual([resources, 'synced'])
})

test.each<[string, Setup, RegExp[]]>([
  ['directly', {}, [/of bundle 5 is deployed, .*: publish them/]],
  [
    'through the API server',
    { isPrivate: true },
    [/only the dry-run Pod can test/, /of bundle 5, .*: sign these policies/],
  ],
])(
  "an operator's sync removes, and warns of the bundle it learns of %s",
  async (_, setup, first) => {
    const world = await start(setup)
    const { status, warnings } = await world.syncFiles('pods')
    expect([world.listSent(), status]).toEqual(['pods', 'synced'])
    expect(warnings).toEqual([
      ...first.map((each) => expect.stringMatching(each)),
      expect.stringMatching(/enforce less for .*secrets, and the functions run .* of bundle 5/),
    ])
  },
)

test.each<[string, Setup, number, string, string]>([
  ['current', {}, 5, 'pods secrets', 'directly'],
  ['current', { isPrivate: true }, 5, 'pods secrets', 'through the API server'],
  ['other-policies', {}, 6, 'pods', 'directly'],
  ['other-policies', { isPrivate: true }, 6, 'pods', 'through the API server'],
  ['unknown', { isOld: true, isPrivate: true }, 5, 'pods secrets', 'as they are too old'],
])(
  'the controller finds the functions %s (%j, bundle %i of %s, %s)',
  async (state, setup, sequence, resources) => {
    const world = await start(setup)
    await world.publish(sequence, resources)
    const run = await world.runNewController()
    const { functionsUnhealthy } = toRunRecord(run, { ms: 0, now: 0, metrics: true })
    const metric = { current: 0, 'other-policies': 1 }[state]
    expect([run.functions, functionsUnhealthy]).toEqual([state, metric])
  },
)

const PATH = `/v1/prod/${TOKEN}/vpol/validate`
const HASH = hashOf(`/v1/prod/${TOKEN}`).slice(0, 12)

test.each<[string, Setup, string, string]>([
  ['a policy bundle', {}, 'pods secrets', 'source=bundle sequence=5'],
  ['embedded policies', { fallsBack: true }, 'pods', 'source=fallback'],
])('functions that run %s say so after their first warning', async (_, setup, resources, end) => {
  const world = await start(setup)
  const policySet = await world.getPolicySet(resources)
  expect(await world.getWarnings(PATH)).toEqual([
    `countersign answered ${hashOf(PATH).slice(0, 12)}`,
    expect.stringContaining(
      `countersign reports ${HASH} phase=validate version=${packageVersion()} policySet=${policySet} ${end} cluster=prod mode=enforce config=`,
    ),
  ])
})

const FIELDS = 'phase=validate version=1.0.0 policySet=ab source=bundle'
const READ = { phase: 'validate', version: '1.0.0', policySet: 'ab', source: 'bundle' }

test.each([
  ['in any order, among unknown ones', `${HASH} sequence=7 new=1 ${FIELDS}`, [7]],
  ['up to the end of their header', `${HASH} ${FIELDS}", 299 - "sequence=7`, [undefined]],
  [
    'of each instance',
    `${HASH} ${FIELDS} sequence=7", 299 - "countersign reports ${HASH} ${FIELDS} sequence=8`,
    [7, 8],
  ],
  ['of no other deployment', `0123456789ab ${FIELDS}`, []],
  ['only if all are there', `${HASH} version=1.0.0`, []],
  ['only if the sequence is a number', `${HASH} ${FIELDS} sequence=soon`, []],
])('the fields of a report are read %s', (_, text, sequences) => {
  const paths = [PATH, `${PATH}/another-policy`]
  expect(findProbeReports(paths, nodeHash, `299 - "countersign reports ${text}"`)).toEqual(
    sequences.map((sequence) => ({ ...READ, sequence })),
  )
})
