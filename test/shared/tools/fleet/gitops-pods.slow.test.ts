import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { noteGitOpsPods } from '#shared/tools/fleet/gitops-pods/problems.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { compiled } from '#test/shared/tools/webhook/policies.ts'

const NAME = 'kubernetes.io/metadata.name'

/** As in both tools' manifests, the label is on the workload and need not be on its Pods. */
function workload(kind: string, name: string, partOf: string, namespace = 'cd', replicas = 1) {
  const labels = { app: name }
  const template = {
    metadata: { labels },
    spec: { containers: [{ name, image: 'tool.test/a:1' }] },
  }
  return {
    kind,
    metadata: { name, namespace, uid: name, labels: { 'app.kubernetes.io/part-of': partOf } },
    spec: { replicas, selector: { matchLabels: labels }, template },
  }
}

const FLUX = workload('Deployment', 'helm-controller', 'flux')
const NAMED = `${STATUS_SAYS.gitOpsBlocked('Flux', 'cd')}helm-controller`

interface Scene {
  objects?: { kind: string }[]
  cluster?: Partial<ClusterConfig>
  /** Members of the policy's spec. */
  spec?: object
  resource?: string
  namespaceLabels?: object
  forbidden?: string
}

async function examine({ objects = [FLUX], spec = {}, resource = 'pods', ...scene }: Scene) {
  const config = parseConfig(minimal)
  const cluster = { ...config.clusters[0]!, ...scene.cluster }
  const namespaces = ['cd', 'kube-system'].map((name) => ({
    kind: 'Namespace',
    metadata: { name, labels: { [NAME]: name, ...scene.namespaceLabels } },
  }))
  const client = new KubeClient(async (path) => {
    const [, asked] = /([^/?]+)(\?|$)/.exec(path) ?? []
    if (asked === scene.forbidden) return Response.json({ kind: 'Status' }, { status: 403 })
    const items = [...objects, ...namespaces].filter(
      ({ kind }) => `${kind.toLowerCase()}s` === asked,
    )
    return Response.json({ metadata: {}, items })
  }, new AbortController().signal)
  const rule = {
    apiGroups: [''],
    apiVersions: ['v1'],
    operations: ['CREATE'],
    resources: [resource],
  }
  const matchConstraints = { resourceRules: [rule] }
  const policies = await compiled({ isValidating: true, spec: { matchConstraints, ...spec } })
  const deployment = { config, policies, hash: '' }
  const read = async () => ({ deployment, hash: nodeHash, now: 0 })
  const problems = await noteGitOpsPods({ client, cluster, update: 'sync', read })
  expect(problems.filter(({ level }) => level !== 'note')).toEqual([])
  return problems
}

test.each<[string, Scene, string[]]>([
  ['Flux is named in any namespace', {}, [NAMED]],
  [
    "Argo CD's workloads are named together",
    {
      objects: [
        workload('Deployment', 'argocd-redis', 'argocd'),
        workload('StatefulSet', 'argocd-application-controller', 'argocd'),
      ],
    },
    [`${STATUS_SAYS.gitOpsBlocked('Argo CD', 'cd')}argocd-application-controller, argocd-redis`],
  ],
  [
    'a break-glass label is no remedy',
    { namespaceLabels: { [BREAK_GLASS_LABEL]: 'true' } },
    [NAMED],
  ],
  ['another application is not named', { objects: [workload('Deployment', 'a', 'fluxor')] }, []],
  [
    'nothing without replicas is named',
    { objects: [workload('Deployment', 'a', 'flux', 'cd', 0)] },
    [],
  ],
  [
    'a system namespace comes back',
    { objects: [workload('Deployment', 'a', 'flux', 'kube-system')] },
    [],
  ],
  [
    'an excluded namespace comes back',
    {
      cluster: {
        webhooks: {
          namespaceSelector: {
            matchExpressions: [{ key: NAME, operator: 'NotIn', values: ['cd'] }],
          },
        },
      },
    },
    [],
  ],
  ['a policy that fails open stops nothing', { spec: { failurePolicy: 'Ignore' } }, []],
  ['a trial stops nothing', { spec: { validationActions: ['Audit'] } }, []],
  ['a policy about other kinds stops nothing', { resource: 'services' }, []],
])('%s', async (_, scene, expected) => {
  expect((await examine(scene)).map(({ message }) => message)).toEqual(expected)
})

test.each<[string, Scene, RegExp]>([
  [
    'puts the list first, and warns of an exclusion',
    {},
    /turn the verified list on .* only if an administrator .* restrict who may create Pods in cd/,
  ],
  [
    'has no list for static webhooks',
    { cluster: { webhooks: { flavour: 'static' } } },
    /helm-controller; only if an administrator/,
  ],
  [
    'says that a login could not look',
    { forbidden: 'statefulsets' },
    /^could not tell .* --for sync audit/,
  ],
])('the advice %s', async (_, scene, expected) => {
  expect((await examine(scene)).map(formatProblem)).toEqual([expect.stringMatching(expected)])
})
