import { createServer } from 'node:https'
import { onTestFinished, vi } from 'vitest'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { parseReview } from '#shared/admission/review.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { matchesConstraints } from '#shared/policy/match.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { CURRENT_NAME, VERIFIED_BINDING } from '#shared/tools/webhook/verified-list/names.ts'
import {
  findNotPassing,
  notPassingCondition,
} from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { createPassingTest } from '#shared/tools/webhook/verified-list/passing/explain.ts'
import { createFunctions } from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
import { listingBinding, listingRole } from '#test/shared/tools/webhook/verified-list/requests.ts'
import { subjectOf } from '#test/shared/tools/webhook/verified-list/setup.ts'
import type { Api } from '../api.ts'
import { ADMISSION } from '../sync.ts'
import { SERVER_MINOR, SERVER_VERSION } from '../version.ts'
import { NAMESPACE, type Sample } from './samples.ts'
import type { Server } from './server.ts'

const RBAC = '/apis/rbac.authorization.k8s.io/v1'
export const BINDING = `${RBAC}/clusterrolebindings/${VERIFIED_BINDING}`

/** What a condition did with a request, and what the functions say to the same request. */
export interface Verdict {
  policies: string
  fate: 'skipped' | 'sent' | 'refused'
  isAdmitted: boolean
  /** For a creation, whether an audit would foretell that it is skipped. */
  isForetold: boolean | undefined
  request: AdmissionRequest
}

/** Generates the webhooks of a project that have the condition, and names the policies without it. */
export async function planSample(sample: Sample) {
  const cluster = {
    kubernetes: SERVER_VERSION,
    api: { server: 'https://127.0.0.1', tokenEnv: 'A' },
  }
  const subject = await subjectOf(sample, { cluster })
  const { deployment, hash } = subject
  const target = { kind: 'url', base: 'https://127.0.0.1' } as const
  const options = toWebhookOptions(deployment, subject.cluster, hash, {
    target,
    minor: SERVER_MINOR,
  })
  const policies = selectPolicies(deployment, subject.cluster, hash)
  const { webhooks } = (await generateWebhooks(policies, options)).validating
  const { passing, obstacles } = await findVerifiedLists(subject)
  const functions = createFunctions(subject, Date.now)
  const hooks = passing.map((list) => ({
    list,
    condition: notPassingCondition(list),
    webhook: webhooks.find(
      (each) => findNotPassing(each)?.expression === notPassingCondition(list).expression,
    )!,
    admits: (request: AdmissionRequest) => functions(list, request),
    foretell: createPassingTest(list),
  }))
  return { hooks, obstacles }
}

export type Hook = Awaited<ReturnType<typeof planSample>>['hooks'][number]

/**
 * Registers each webhook twice for the length of a test, with its condition and with the opposite.
 * Both fail open, so that one request shows for all of them whether the condition is true, false or
 * an error. Returns a function that sends a request.
 */
export async function observe({ plane, tls, neighbours }: Server, hooks: readonly Hook[]) {
  const called = new Set<string>()
  let seen: AdmissionRequest | undefined
  const server = createServer({ key: tls.key, cert: tls.cert }, async (incoming, outgoing) => {
    const { request, ...review } = JSON.parse((await readRequestBody(incoming)).toString('utf8'))
    const name = incoming.url!.split('?')[0]!.slice(1)
    if (request.userInfo.username === 'admin') {
      if (name === 'all') seen = parseReview({ ...review, request })
      called.add(name)
    }
    outgoing.setHeader('content-type', 'application/json')
    outgoing.end(JSON.stringify({ ...review, response: { uid: request.uid, allowed: true } }))
  })
  const port = await listenLocally(server)
  const toWebhook = (name: string, members: object) => ({
    ...members,
    name: `${name}.example.com`,
    clientConfig: { url: `https://127.0.0.1:${port}/${name}`, caBundle: btoa(tls.ca) },
    failurePolicy: 'Ignore',
    timeoutSeconds: 30,
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  })
  const webhooks = hooks.flatMap(({ webhook, condition }, at) => [
    toWebhook(`sent-${at}`, { ...webhook, matchConditions: [condition] }),
    toWebhook(`skipped-${at}`, {
      ...webhook,
      matchConditions: [{ name: 'opposite', expression: `!(${condition.expression})` }],
    }),
  ])
  const resources = ['pods', 'replicasets', 'jobs']
  const rules = [{ apiGroups: ['*'], apiVersions: ['v1'], operations: ['*'], resources }]
  const hashes = hooks.map(({ list }) => list.hash)
  const role = listingRole('', Date.now(), { resources: hashes, resourceNames: [CURRENT_NAME] })
  const configuration = {
    metadata: { name: 'observer' },
    webhooks: [...webhooks, toWebhook('all', { rules })].map((each) => ({
      ...each,
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': NAMESPACE } },
    })),
  }
  const created: string[] = []
  onTestFinished(async () => {
    for (const path of created.reverse()) await plane.send('DELETE', path)
    await neighbours.inForce()
    await closeServer(server)
  })
  for (const [collection, object] of [
    [`${RBAC}/clusterroles`, role],
    [`${RBAC}/clusterrolebindings`, listingBinding()],
    [`${ADMISSION}/validatingwebhookconfigurations`, configuration],
  ] as const) {
    const { metadata } = JSON.parse(await plane.api('POST', collection, object))
    created.push(`${collection}/${metadata.name}`)
  }
  await neighbours.inForce()
  await vi.waitUntil(() => isListed(plane.api, hashes[0]!), 60_000)

  return async (method: string, path: string, body?: object) => {
    called.clear()
    seen = undefined
    const answer = await plane.send(method, path, body)
    return { ...answer, verdicts: seen ? await listVerdicts(hooks, seen, called) : [] }
  }
}

async function isListed(api: Api, resource: string): Promise<boolean> {
  const resourceAttributes = {
    group: 'verified.countersign.dev',
    resource,
    verb: 'pinned',
    name: CURRENT_NAME,
  }
  const spec = {
    user: 'system:serviceaccount:countersign-system:verified-images',
    resourceAttributes,
  }
  const reviews = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
  return JSON.parse(await api('POST', reviews, { spec })).status.allowed
}

async function listVerdicts(
  hooks: readonly Hook[],
  request: AdmissionRequest,
  called: ReadonlySet<string>,
): Promise<Verdict[]> {
  const verdicts: Verdict[] = []
  for (const [at, { list, webhook, admits, foretell }] of hooks.entries()) {
    const { rules: resourceRules, objectSelector } = webhook
    if (!matchesConstraints({ resourceRules, excludeResourceRules: [], objectSelector }, request))
      continue
    const fate = (['sent', 'skipped'] as const).find((each) => called.has(`${each}-${at}`))
    const { operation, object, userInfo } = request
    verdicts.push({
      policies: list.policies.map(({ name }) => name).join(),
      fate: fate ?? 'refused',
      isAdmitted: await admits(request),
      isForetold:
        operation === 'CREATE' ? foretell(object!, userInfo, Date.now()).length === 0 : undefined,
      request,
    })
  }
  return verdicts
}
