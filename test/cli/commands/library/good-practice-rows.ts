import { type Manifest, wrapPod } from './objects.ts'

/** A sentence, an object, and the controls that it fails with the field that each points at. */
type Row = readonly [name: string, manifest: Manifest, failures: Record<string, string>]

export const PARAMS = {
  allowedRegistries: 'registry.example.com, ghcr.io/shop/\ndocker.io/library/nginx,localhost:5000',
  requiredLabels: 'team,app.kubernetes.io/name',
  clusterAdmins: 'Group:Platform team,ServiceAccount:ops/deployer',
}

const DIGEST = `sha256:${'a'.repeat(64)}`
const LABELS = { team: 'shop', 'app.kubernetes.io/name': 'web' }
const PROBE = { tcpSocket: { port: 80 } }
const CONTAINER = {
  name: 'web',
  image: 'registry.example.com/web:1',
  resources: { requests: { cpu: '1' }, limits: { memory: '1Gi' } },
  securityContext: { readOnlyRootFilesystem: true },
}
const SERVING = { ports: [{ containerPort: 80 }], readinessProbe: PROBE, livenessProbe: PROBE }
const FIRST = 'spec.containers[0]'
const IN_TEMPLATE = `spec.template.${FIRST}`

function template(container: object, spec: object = {}) {
  const containers = [{ ...CONTAINER, ...container }]
  return { spec: { automountServiceAccountToken: false, containers, ...spec } }
}
export const pod = (container: object, spec?: object) => wrapPod('Pod', template(container, spec))
const image = (name: string) => pod({ image: name })
const volume = (source: object) => pod({}, { volumes: [{ name: 'a', ...source }] })
const init = (more: object) => pod({}, { initContainers: [{ ...CONTAINER, name: 'i', ...more }] })
export const deployment = (container: object, labels: object = LABELS) => ({
  ...wrapPod('Deployment', template(container)),
  metadata: { name: 'a', labels },
})

function object(apiVersion: string, kind: string, rest: object): Manifest {
  return { apiVersion, kind, metadata: { name: 'a' }, ...rest }
}
const RBAC = 'rbac.authorization.k8s.io/v1'
const DEFAULT = { name: 'a', labels: { 'kubernetes.io/bootstrapping': 'rbac-defaults' } }
const role = (rule: object, kind = 'Role', rest = {}) =>
  object(RBAC, kind, {
    rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'], ...rule }],
    ...rest,
  })
const binding = (name: string, subject?: object, kind = 'ClusterRoleBinding', rest = {}) =>
  object(RBAC, kind, {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
    subjects: subject && [subject],
    ...rest,
  })
const group = (name: string) => ({ kind: 'Group', name })
const deployer = (namespace?: string) => ({ kind: 'ServiceAccount', name: 'deployer', namespace })
const service = (spec: object) =>
  object('v1', 'Service', { spec: { ports: [{ port: 80 }], ...spec } })
const budget = (spec: object) => object('policy/v1', 'PodDisruptionBudget', { spec })

const FOREIGN = { 'GP-01': `${FIRST}.image` }
const FLOATING = { 'GP-02': `${FIRST}.image` }
const UNKNOWN_ADMIN = { 'GP-12': 'subjects[0].name' }
const ANONYMOUS = { 'GP-13': 'subjects[0].name' }

// biome-ignore format: one row per line
export const GOOD_PRACTICE_ROWS: readonly Row[] = [
  ['a careful Pod passes', pod({}), {}],
  ['an image below an allowed path passes', image('ghcr.io/shop/a/b:1'), {}],
  ['a short name is on Docker Hub', image('nginx:1'), {}],
  ['a registry with a port passes', image('localhost:5000/a:1'), {}],
  ['another registry fails', image('quay.io/web:1'), FOREIGN],
  ['a longer host name fails', image('registry.example.com.example.org/web:1'), FOREIGN],
  ['another port fails', image('registry.example.com:444/web:1'), FOREIGN],
  ['a longer path fails', image('ghcr.io/shopping/web:1'), FOREIGN],
  ['a longer repository fails', image('nginx-extras:1'), FOREIGN],
  ['a repository named like the host fails', image('registry.example.com:1'), FOREIGN],
  ['a foreign init container fails', init({ image: 'quay.io/a:1' }), { 'GP-01': 'spec.initContainers[0].image' }],
  ['a foreign image volume without a tag fails', volume({ image: { reference: 'quay.io/data' } }), { 'GP-01': 'spec.volumes[0].image.reference', 'GP-02': 'spec.volumes[0].image.reference' }],
  ['latest fails', image('nginx:latest'), FLOATING],
  ['no tag fails', image('nginx'), FLOATING],
  ['a port is no tag', image('localhost:5000/a'), FLOATING],
  ['latest fails with a digest too', image(`nginx:latest@${DIGEST}`), FLOATING],
  ['a digest needs no tag', image(`nginx@${DIGEST}`), {}],
  ['no CPU request fails', pod({ resources: { limits: { memory: '1Gi' } } }), { 'GP-03': `${FIRST}.resources.requests.cpu` }],
  ["a template's limits stand for its requests", deployment({ resources: { limits: { cpu: '1', memory: '1Gi' } } }), {}],
  ["the Pod's resources count", pod({ resources: {} }, { resources: CONTAINER.resources }), {}],
  ['no memory limit fails', init({ resources: { requests: { cpu: '1', memory: '1Gi' } } }), { 'GP-04': 'spec.initContainers[0].resources.limits.memory' }],
  ['a server with probes passes', deployment(SERVING), {}],
  ['no readiness probe fails', deployment({ ...SERVING, readinessProbe: undefined }), { 'GP-05': `${IN_TEMPLATE}.readinessProbe` }],
  ['no liveness probe fails', deployment({ ...SERVING, livenessProbe: undefined }), { 'GP-06': `${IN_TEMPLATE}.livenessProbe` }],
  ['a Job needs no probe', wrapPod('Job', template({ ports: SERVING.ports })), {}],
  ['a writable root fails', pod({ securityContext: {} }), { 'GP-07': `${FIRST}.securityContext.readOnlyRootFilesystem` }],
  ['Windows has no read-only root', pod({ securityContext: {} }, { os: { name: 'windows' } }), {}],
  ["the default account's token fails", pod({}, { automountServiceAccountToken: true }), { 'GP-08': 'spec.automountServiceAccountToken' }],
  ["another account's token passes", pod({}, { automountServiceAccountToken: true, serviceAccountName: 'web' }), {}],
  ['an unbounded emptyDir fails', volume({ emptyDir: {} }), { 'GP-09': 'spec.volumes[0].emptyDir.sizeLimit' }],
  ['a bounded emptyDir passes', volume({ emptyDir: { sizeLimit: '1Gi' } }), {}],
  ['a missing label fails', deployment({}, { 'app.kubernetes.io/name': 'web' }), { 'GP-10': 'metadata.labels.team' }],
  ['an empty label fails', deployment({}, { ...LABELS, team: '' }), { 'GP-10': 'metadata.labels.team' }],
  ['a narrow role passes', role({}), {}],
  ['a role without rules passes', object(RBAC, 'Role', {}), {}],
  ['every verb fails', role({ verbs: ['get', '*'] }), { 'GP-11': 'rules[0].verbs[1]' }],
  ['every group fails', role({ apiGroups: ['*'] }, 'ClusterRole'), { 'GP-11': 'rules[0].apiGroups[0]' }],
  ['a subresource of everything fails', role({ resources: ['*/scale'] }), { 'GP-11': 'rules[0].resources[0]' }],
  ["a wildcard in the group of the verified list passes", role({ apiGroups: ['verified.countersign.dev'], resources: ['*'], verbs: ['*'] }, 'ClusterRole'), {}],
  ['that group beside another fails', role({ apiGroups: ['verified.countersign.dev', ''], verbs: ['*'] }, 'ClusterRole'), { 'GP-11': 'rules[0].verbs[0]' }],
  ['a role for URLs passes', role({ apiGroups: undefined, resources: undefined, nonResourceURLs: ['/metrics'] }, 'ClusterRole'), {}],
  ['a default role of Kubernetes is left out', role({ verbs: ['*'] }, 'ClusterRole', { metadata: DEFAULT }), {}],
  ['an aggregated role is left out', role({ verbs: ['*'] }, 'ClusterRole', { aggregationRule: { clusterRoleSelectors: [{ matchLabels: LABELS }] } }), {}],
  ['a listed group may be cluster-admin', binding('cluster-admin', group('Platform team')), {}],
  ['a listed account may be cluster-admin', binding('cluster-admin', deployer('ops')), {}],
  ['a user named like the group may not', binding('cluster-admin', { kind: 'User', name: 'Platform team' }), UNKNOWN_ADMIN],
  ['an account of another namespace may not', binding('cluster-admin', deployer(), 'RoleBinding'), UNKNOWN_ADMIN],
  ['a binding without subjects passes', binding('cluster-admin'), {}],
  ['anyone may get another role', binding('view', group('shop')), {}],
  ['the anonymous user fails', binding('view', { kind: 'User', name: 'system:anonymous' }, 'RoleBinding'), ANONYMOUS],
  ['the unauthenticated group fails', binding('view', group('system:unauthenticated')), ANONYMOUS],
  ['a default binding of Kubernetes is left out', binding('cluster-admin', group('system:unauthenticated'), undefined, { metadata: DEFAULT }), {}],
  ['an empty list of external IPs passes', service({ externalIPs: [] }), {}],
  ['an external IP fails', service({ externalIPs: ['192.0.2.1'] }), { 'GP-14': 'spec.externalIPs' }],
  ['a budget of one Pod passes', budget({ maxUnavailable: 1 }), {}],
  ['a budget of half passes', budget({ minAvailable: '50%' }), {}],
  ['a budget of no Pod fails', budget({ maxUnavailable: 0 }), { 'GP-15': 'spec.maxUnavailable' }],
  ['a budget of 0% fails', budget({ maxUnavailable: '0%' }), { 'GP-15': 'spec.maxUnavailable' }],
  ['a budget that keeps 100% fails', budget({ minAvailable: '100%' }), { 'GP-15': 'spec.minAvailable' }],
]
