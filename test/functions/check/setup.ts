import { expect } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { type AskOptions, askForChecks } from '#shared/tools/fleet/inspect/check/ask.ts'
import { listFindings } from '#shared/tools/fleet/inspect/check/findings.ts'
import { describeFindings } from '#shared/tools/fleet/inspect/check/problems.ts'
import { sampleRunningPods } from '#shared/tools/fleet/inspect/check/sample.ts'
import { connectDirectly } from '#shared/tools/fleet/inspect/functions/direct.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { type PodOptions, runningPod } from '#test/fakes/running.ts'
import type { PushedImage, World } from '#test/fakes/world.ts'

export const TOKEN = 'tokentokentokentokentokentoken22'

export const NAMESPACES = ['default', 'kube-system', 'shop'].map((name) => ({
  name,
  labels: { 'kubernetes.io/metadata.name': name, ...(name === 'shop' && { tier: 'prod' }) },
}))

export function running(name: string, { pinned }: Pick<PushedImage, 'pinned'>, more?: PodOptions) {
  return runningPod(name, [[pinned, pinned]], more)
}

/** Lists these Pods in pages as an API server does, and records each path. */
export function listing(pods: readonly JsonObject[], paths: string[] = []): KubeClient {
  return new KubeClient(async (path) => {
    paths.push(path)
    const [, namespace] = /namespaces\/([^/]+)/.exec(path) ?? []
    const limit = Number(/limit=(\d+)/.exec(path)![1])
    const own = pods.filter(
      (pod) => !namespace || stringAt(pod, 'metadata', 'namespace') === namespace,
    )
    const metadata = own.length > limit ? { continue: 'next' } : {}
    return Response.json({ metadata, items: own.slice(0, limit) })
  }, new AbortController().signal)
}

export interface Setup {
  policies: readonly (string | object)[]
  config?: object
  cluster?: object
  platform?: Partial<Platform>
}

/** One instance of the functions, and the steps of a check against it. */
export async function startFunctions(world: World, setup: Setup) {
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [world.registry.host] },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], ...setup.cluster }],
    ...setup.config,
  })
  const texts = setup.policies.map((each) =>
    typeof each === 'string' ? each : JSON.stringify(each),
  )
  const files = texts.map((text, at) => ({ name: `policy-${at}.yaml`, text }))
  const { policies, errors } = await loadPolicies(files, {
    exceptions: ANY_REACH,
    ...(config.kms.vault && { kmsVault: config.kms.vault }),
  })
  expect(errors).toEqual([])
  const deployment = await createDeployment(config, policies)
  const logs: Record<string, unknown>[] = []
  const platform = withSecrets<Platform>(config, {
    log: (line) => logs.push(line),
    hash: nodeHash,
    now: () => world.clock.now,
    maxBodyBytes: MAX_BODY_BYTES,
    metrics: true,
    ...setup.platform,
    env: { SEAL: btoa('s'.repeat(32)), ...setup.platform?.env },
  })
  const app = createApp(deployment, platform, ALL_PHASES)
  const subject = { deployment, cluster: config.clusters[0]!, hash: nodeHash }
  const send = await connectDirectly(
    {
      ...subject,
      fetch: (url, { method = 'POST', headers = {}, body = '' }) =>
        ask(app, url, { method, headers, body }),
      signal: new AbortController().signal,
    },
    { token: TOKEN, caBundle: undefined },
  )
  async function check(pods: readonly JsonObject[], options: Partial<AskOptions> = {}) {
    const client = listing(pods)
    const sample = await sampleRunningPods({ ...subject, client, now: world.clock.now }, NAMESPACES)
    const answers = await askForChecks(subject, sample, { send, ...options })
    const findings = listFindings(subject, sample, answers)
    const problems = describeFindings(findings, subject)
    return {
      answers,
      findings,
      problems,
      said: problems.map((each) => `${each.level} ${each.type}`),
    }
  }
  return { app, platform, subject, logs, send, check }
}
