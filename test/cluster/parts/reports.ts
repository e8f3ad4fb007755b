import { vi } from 'vitest'
import { REPORT_APIS, type ReportApi } from '#shared/events/policy-report.ts'
import type { RbacRule } from '#shared/tools/fleet/reports/rights.ts'
import type { ControlPlane } from './control-plane.ts'

const text = { type: 'string' }
const integer = { type: 'integer' }
const oneOf = (...words: string[]) => ({ type: 'string', enum: words })
const object = (properties: object, required?: string[]) => ({
  type: 'object',
  properties,
  required,
})
const all = (schema: object, ...names: string[]) =>
  Object.fromEntries(names.map((name) => [name, schema]))

const STATUSES = ['pass', 'fail', 'warn', 'error', 'skip']

const RESULT = object(
  {
    ...all(text, 'source', 'policy', 'rule', 'category', 'message'),
    severity: oneOf('critical', 'high', 'low', 'medium', 'info'),
    timestamp: object(all(integer, 'seconds', 'nanos'), ['seconds', 'nanos']),
    result: oneOf(...STATUSES),
    scored: { type: 'boolean' },
    properties: { type: 'object', additionalProperties: text },
  },
  ['policy'],
)

type Scope = 'Namespaced' | 'Cluster'

function getNames(api: ReportApi, scope: Scope) {
  const { resource, namespaced, clusterResource, cluster } = REPORT_APIS[api]
  return scope === 'Cluster'
    ? { plural: clusterResource, kind: cluster }
    : { plural: resource, kind: namespaced }
}

/**
 * A CRD with the names of a report API, and the fields of its published schema that we write. The
 * APIs are those of the Kubernetes Policy Working Group and of OpenReports.
 */
function reportCrd(api: ReportApi, scope: Scope) {
  const { apiVersion } = REPORT_APIS[api]
  const names = getNames(api, scope)
  const [group, version] = apiVersion.split('/')
  const openAPIV3Schema = object({
    ...(api === 'openreports' && { source: text }),
    scope: {
      ...object(all(text, 'apiVersion', 'kind', 'name', 'namespace', 'uid')),
      'x-kubernetes-map-type': 'atomic',
    },
    summary: object(all(integer, ...STATUSES)),
    results: { type: 'array', items: RESULT },
  })
  return {
    metadata: { name: `${names.plural}.${group}` },
    spec: {
      group,
      scope,
      names,
      versions: [{ name: version, served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  }
}

/** Installs the CRD of a report API, and waits until it is served. */
export async function installReportCrd(
  { api }: ControlPlane,
  which: ReportApi,
  scope: Scope = 'Namespaced',
): Promise<void> {
  const { apiVersion } = REPORT_APIS[which]
  const { plural: resource } = getNames(which, scope)
  await api(
    'POST',
    '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    reportCrd(which, scope),
  )
  await vi.waitFor(async () => {
    await api('GET', `/apis/${apiVersion}/${resource}`)
    if (!(await api('GET', `/apis/${apiVersion}`)).includes(`"${resource}"`))
      throw new Error('not served yet')
    if (!(await api('GET', '/apis')).includes(apiVersion)) throw new Error('not in discovery yet')
  }, 60_000)
}

/** The token of a new service account that has exactly these rights, once they are in force. */
export async function createLogin(
  { api }: ControlPlane,
  name: string,
  rules: readonly RbacRule[],
): Promise<string> {
  const rbac = 'rbac.authorization.k8s.io'
  const accounts = '/api/v1/namespaces/default/serviceaccounts'
  const metadata = { name }
  await api('POST', accounts, { metadata })
  await api('POST', `/apis/${rbac}/v1/clusterroles`, { metadata, rules })
  await api('POST', `/apis/${rbac}/v1/clusterrolebindings`, {
    metadata,
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name }],
  })
  for (const { apiGroups, resources, verbs } of rules.slice(0, 1)) {
    const resourceAttributes = { group: apiGroups[0], resource: resources[0], verb: verbs[0] }
    const spec = { user: `system:serviceaccount:default:${name}`, resourceAttributes }
    await vi.waitFor(async () => {
      const review = await api('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', {
        spec,
      })
      if (!JSON.parse(review).status.allowed) throw new Error('not allowed yet')
    }, 60_000)
  }
  return JSON.parse(await api('POST', `${accounts}/${name}/token`, { spec: {} })).status.token
}
