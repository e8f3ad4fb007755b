import { badInput } from '#cli/common/errors.ts'
import { askForExplanation, MutateErrors, readExplanation } from '#cli/common/explanation.ts'
import type { Io } from '#cli/common/io.ts'
import { NO_FETCH } from '#cli/common/local/clients.ts'
import {
  getLocalVariables,
  LOCAL_SERVER,
  LOCAL_TOKEN,
  toLocalDeployment,
} from '#cli/common/local/deployment.ts'
import { createLayoutFetch } from '#cli/common/local/layouts.ts'
import { createProjectClients } from '#cli/common/local/project-clients.ts'
import { describeUnreadPullSecrets } from '#cli/common/logins/pull-secrets.ts'
import { isThere } from '#cli/files/folders.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { formatDeployment } from '#shared/deployment/embedded.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import { describeRepeats } from '#shared/engine/messages/repeats.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { parseLeniently } from '#shared/tools/apiserver/webhooks/go-json.ts'
import { parseOwnRoute } from '../hooks.ts'
import type { SimulateSession } from '../options.ts'
import { type PhaseApps, startBundles } from './bundles.ts'
import { ClusterLookups } from './lookups.ts'
import type { SimulatedProject } from './project.ts'

interface OwnFunctions {
  answer: WebhookClient
  lookups: ClusterLookups
  close(): void
}

interface FunctionPorts {
  env: Io['env']
  fetch: FetchPort
}

/** Starts Countersign's functions in this process, from source or from `--bundles`. */
export async function startFunctions(
  project: SimulatedProject,
  session: SimulateSession,
): Promise<OwnFunctions> {
  const { bundles, offline } = session.options
  const deployment = await toLocalDeployment(project.deployment, project.cluster)
  for (const note of describeUnreadPullSecrets([project.cluster])) session.notes.add(note)
  const lookups = new ClusterLookups(capitalizedWords(deployment), session)
  const outside = await outsideFetch(session)
  const ports: FunctionPorts = {
    env: { ...session.io.env, ...getLocalVariables() },
    fetch: async (url, init) =>
      url.startsWith(`${LOCAL_SERVER}/`) ? lookups.answer(new URL(url)) : outside(url, init),
  }
  const apps =
    bundles === undefined
      ? await startFromSource(deployment, project, ports, session)
      : await startBundles(bundles, deployment, ports)
  const by = bundles === undefined ? 'in process' : 'bundle'
  const base = `/v1/${project.cluster.name}/${project.hasForeignToken ? 'foreign' : LOCAL_TOKEN}`
  const answer = noteRepeats(createWebhookClient(apps, base, by), session)
  return { answer: offline ? markOfflineUndecided(answer) : answer, lookups, close: apps.close }
}

/** The result includes every kind that a policy names. */
function capitalizedWords(deployment: Deployment): string[] {
  return [...new Set(formatDeployment(deployment).match(/\b[A-Z]\w+/g))]
}

async function outsideFetch({
  options: { offline, registry },
  notes,
}: SimulateSession): Promise<FetchPort> {
  const refused: FetchPort = (url, init) => {
    notes.add(`--offline: ${new URL(url).host} was not called, so its images were not verified`)
    return NO_FETCH(url, init)
  }
  // With `--bundles`, `nodeFetch` leads to this very function.
  const network: FetchPort = offline ? refused : createNodeFetch()
  if (registry === undefined) return network
  if (!(await isThere(registry))) throw badInput(`--registry ${registry}: no such folder`)
  return createLayoutFetch(registry, network)
}

async function startFromSource(
  deployment: Deployment,
  { isConfigured }: SimulatedProject,
  ports: FunctionPorts,
  { options: { offline = false, registry }, notes }: SimulateSession,
): Promise<PhaseApps> {
  const clients = await createProjectClients(
    {
      ...ports,
      config: deployment.config,
      offline,
      layouts: registry,
      getNaming: () => deployment,
    },
    isConfigured,
  )
  for (const note of clients.notes) notes.add(note)
  const platform: Platform = {
    ...ports,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    trustingFetch: offline ? async () => ports.fetch : trustingFetch,
  }
  const app = createApp(deployment, platform, ALL_PHASES, async () => ({
    openLive: async () => clients.live,
  }))
  return { mutate: app, validate: app, close: () => undefined }
}

function createWebhookClient(apps: PhaseApps, base: string, by: string): WebhookClient {
  return async ({ url, phase, review = {} }) => {
    const started = performance.now()
    const path = askForExplanation(`${base}${parseOwnRoute(url)?.rest}`)
    const headers = new Map([['content-type', 'application/json']])
    const request = { method: 'POST', url: new URL(path, 'https://functions').href, headers }
    const reply = await apps[phase].fetch(request, { body: stringifyJson(review) })
    return { by, type: 'response', ...reply, ms: performance.now() - started }
  }
}

/** A cluster gives no such warning, so it is a note and no part of the response. */
function noteRepeats(answer: WebhookClient, { notes }: SimulateSession): WebhookClient {
  return async (call) => {
    const reply = await answer(call)
    if (reply.type !== 'response' || call.phase !== 'mutate') return reply
    for (const note of describeRepeats(readExplanation(reply.body)?.policies ?? [])) notes.add(note)
    return reply
  }
}

/**
 * Our functions deny what they cannot verify. If `--offline` was the only cause, the verdict is
 * undecided.
 */
function markOfflineUndecided(answer: WebhookClient): WebhookClient {
  const mutateErrors = new MutateErrors()
  return async (call) => {
    const reply = await answer(call)
    if (reply.type !== 'response') return reply
    const results = mutateErrors.follow(call.phase, readExplanation(reply.body)?.policies ?? [])
    if (!isDeniedOffline(reply.body, results)) return reply
    const reason = 'its verdict needs a registry or key service, which --offline forbids calling'
    return { by: reply.by, type: 'unknown', reason }
  }
}

function isDeniedOffline(body: string, results: readonly PolicyRecord[]): boolean {
  const parsed = parseLeniently(body)
  if ('error' in parsed) return false
  const causes = objectsAt(parsed.value, 'response', 'status', 'details', 'causes')
  const offline = results.filter(({ errors }) => errors?.some(({ reason }) => reason === 'offline'))
  // The field of a cause is its policy, and then the image in brackets.
  const denying = causes.map((cause) => stringAt(cause, 'field').split('[', 1)[0])
  return denying.length > 0 && denying.every((key) => offline.some(({ policy }) => policy === key))
}
