// An API server in memory, with what the commands, the event sink and policies ask of one.
import { randomUUID } from 'node:crypto'
import { EventEmitter } from 'node:events'
import https from 'node:https'
import { mergePatch } from '../../../shared/tools/apiserver/merge/merge-patch.ts'
import { listen, readBody, send } from './http.mjs'

/** The kinds of each API. A star marks those without a namespace. */
const KINDS = {
  v1: '*Namespace ConfigMap Pod ReplicationController Service PersistentVolumeClaim Secret ServiceAccount',
  'rbac.authorization.k8s.io/v1': '*ClusterRole *ClusterRoleBinding Role RoleBinding',
  'apps/v1': 'DaemonSet Deployment ReplicaSet StatefulSet',
  'batch/v1': 'CronJob Job',
  'events.k8s.io/v1': 'Event',
  'admissionregistration.k8s.io/v1':
    '*MutatingWebhookConfiguration *ValidatingWebhookConfiguration *ValidatingAdmissionPolicy *ValidatingAdmissionPolicyBinding *MutatingAdmissionPolicy *MutatingAdmissionPolicyBinding',
  'openreports.io/v1alpha1': 'Report *ClusterReport',
  'wgpolicyk8s.io/v1alpha2': 'PolicyReport *ClusterPolicyReport',
}

const RESOURCES = Object.entries(KINDS).flatMap(([apiVersion, kinds]) =>
  kinds.split(' ').map((marked) => {
    const kind = marked.replace('*', '')
    const name = `${kind.toLowerCase().replace(/y$/, 'ie')}s`
    return { apiVersion, kind, name, namespaced: kind === marked, verbs: ['get', 'list'] }
  }),
)

const PATH =
  /^\/(?:api|apis(?=\/))\/(v1|[^/]+\/[^/]+)(?:\/namespaces\/([^/]+)(?=\/))?(?:\/([^/]+))?(?:\/([^/]+))?$/

/** The answers that do not depend on the stored objects. Every login has every right. */
const FIXED = {
  '/api': { versions: ['v1'] },
  '/apis': { groups: listGroups() },
  '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews': { status: { allowed: true } },
}

/** The first minor version of Kubernetes that serves MutatingAdmissionPolicy v1. */
const MUTATING_POLICY_MINOR = 36

const refuse = (code, reason) => [code, { kind: 'Status', code, reason, message: reason }]

/** It emits `write` with each object that it has stored. */
export class Cluster extends EventEmitter {
  objects = []
  /** The minor version of Kubernetes. */
  minor = 34
  /** Turns a webhook's URL into the one that leads to it from this process. */
  locate = (url) => url
  #tls
  #version = 1000

  /** `tls` has the `key` and `cert` of this server, and webhooks have the same certificate. */
  constructor(tls) {
    super()
    this.#tls = tls
  }

  /** Returns the port. */
  start() {
    return listen(
      https.createServer(this.#tls, async (request, response) => {
        const text = String(await readBody(request))
        const [status, body, headers] = await this.#answer(request, text && JSON.parse(text))
        response.writeHead(status, { 'content-type': 'application/json', ...headers })
        response.end(JSON.stringify(body))
      }),
    )
  }

  /** Sends an AdmissionReview to a webhook's URL, and returns the response in the answer. */
  async callWebhook(url, review) {
    const options = { agent: false, family: 4, ca: this.#tls.cert }
    const { status, text } = await send(`${this.locate(url)}?timeout=30s`, review, options)
    if (status !== 200) throw new Error(`the webhook answers with status ${status}`)
    return JSON.parse(text).response
  }

  #answer({ method, url, headers }, body) {
    const { pathname, searchParams } = new URL(url, 'https://cluster')
    if (pathname in FIXED) return [200, FIXED[pathname]]
    if (pathname === '/version')
      return [200, { major: '1', minor: String(this.minor), gitVersion: `v1.${this.minor}.0` }]
    const [, apiVersion, namespace, resource, name] = PATH.exec(pathname) ?? []
    const served = RESOURCES.filter((each) => each.apiVersion === apiVersion).filter(
      ({ kind }) => this.minor >= MUTATING_POLICY_MINOR || !kind.startsWith('MutatingAdmission'),
    )
    if (served.length > 0 && !resource)
      return [200, { groupVersion: apiVersion, resources: served }]
    const kind = served.find((each) => each.name === resource)?.kind
    if (kind === undefined) return refuse(404, 'NotFound')
    const all = this.objects.filter(
      (each) => each.kind === kind && (!namespace || each.metadata.namespace === namespace),
    )
    if (method === 'GET' && !name) {
      const items = all.filter((each) => hasLabels(each, searchParams.get('labelSelector')))
      return [200, { apiVersion, kind: `${kind}List`, metadata: {}, items }]
    }
    if (kind === 'Pod' && searchParams.has('dryRun')) return this.#admit(body)
    const stored = all.find(({ metadata }) => metadata.name === (name ?? body.metadata.name))
    const write = (object) =>
      searchParams.has('dryRun') ? [200, object] : this.#store(object, stored)
    if (method === 'POST') return stored ? refuse(409, 'AlreadyExists') : write(body)
    if (stored === undefined) return method === 'PATCH' ? write(body) : refuse(404, 'NotFound')
    if (method === 'GET') return [200, stored]
    const { resourceVersion } = body.metadata ?? body.preconditions ?? {}
    if (resourceVersion && resourceVersion !== stored.metadata.resourceVersion)
      return refuse(409, 'Conflict')
    if (method === 'DELETE') {
      this.objects = this.objects.filter((each) => each !== stored)
      return [200, stored]
    }
    if (headers['content-type'] === 'application/merge-patch+json')
      return write(mergePatch(stored, body))
    return write({ ...stored, ...body, metadata: { ...stored.metadata, ...body.metadata } })
  }

  #store(object, replaced) {
    const { uid = randomUUID() } = object.metadata
    const metadata = { ...object.metadata, uid, resourceVersion: String(this.#version++) }
    const stored = { ...object, metadata }
    this.objects = [...this.objects.filter((each) => each !== replaced), stored]
    this.emit('write', stored)
    return [200, stored]
  }

  /** Answers a dry run with the warnings of all webhooks for Pods, whatever their selectors say. */
  async #admit(pod) {
    const urls = this.objects
      .flatMap(({ webhooks = [] }) => webhooks)
      .filter(({ rules }) => rules.some(({ resources }) => resources.includes('pods')))
      .map(({ clientConfig }) => clientConfig.url)
    const review = createReview(pod, { dryRun: true })
    try {
      const responses = await Promise.all(urls.map((url) => this.callWebhook(url, review)))
      const warnings = responses.flatMap(({ warnings = [] }) => warnings)
      return [201, pod, { warning: warnings.map((each) => `299 - ${JSON.stringify(each)}`) }]
    } catch (thrown) {
      return refuse(500, thrown.message)
    }
  }
}

/** The AdmissionReview of an object's creation. `request` replaces members of the request. */
export function createReview(object, request) {
  const [version, group = ''] = object.apiVersion.split('/').reverse()
  const { name, namespace } = object.metadata ?? {}
  return {
    kind: 'AdmissionReview',
    apiVersion: 'admission.k8s.io/v1',
    request: {
      uid: 'one',
      kind: { group, version, kind: object.kind },
      resource: { group, version, resource: `${object.kind.toLowerCase()}s` },
      name,
      namespace,
      operation: 'CREATE',
      userInfo: { username: 'alice' },
      object,
      ...request,
    },
  }
}

function listGroups() {
  return Object.keys(KINDS)
    .filter((groupVersion) => groupVersion !== 'v1')
    .map((groupVersion) => {
      const [name, version] = groupVersion.split('/')
      const preferredVersion = { groupVersion, version }
      return { name, preferredVersion, versions: [preferredVersion] }
    })
}

function hasLabels({ metadata: { labels = {} } }, selector) {
  if (!selector) return true
  return selector.split(',').every((term) => {
    const [key, value] = term.split('=')
    return key in labels && (value === undefined || labels[key] === value)
  })
}
