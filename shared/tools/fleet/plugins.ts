import { isForbidden, type KubeClient } from '../../cluster/kube-client.ts'
import { getName, objectAt, objectsAt, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { labelsIn, matchesLabels } from '../../policy/selector.ts'
import { compareTexts } from '../../policy/types.ts'
import type { PlatformName } from '../webhook/platforms.ts'
import { getSafeSelector } from '../webhook/selectors.ts'
import { listNamespaces } from './inspect/dry-run/namespaces.ts'

export interface PluginNamespace {
  namespace: string
  plugin: string
  /** True if it is the plugin's usual namespace, and an administrator has installed it there. */
  isWellKnown: boolean
}

/** Maps a namespace to the plugin that installs itself there, and the name of its workload. */
const WELL_KNOWN = new Map<string, readonly [plugin: string, workload: RegExp]>([
  ['calico-apiserver', ['Calico', /^calico-apiserver$/]],
  ['calico-system', ['Calico', /^calico-node$/]],
  ['cattle-system', ["Rancher's agent", /^cattle-cluster-agent$/]],
  ['cilium', ['Cilium', /^cilium$/]],
  ['cilium-system', ['Cilium', /^cilium$/]],
  ['kube-flannel', ['Flannel', /^kube-flannel-ds$/]],
  ['longhorn-system', ['Longhorn', /^longhorn-manager$/]],
  ['openebs', ['OpenEBS', /^openebs-/]],
  ['openshift-cluster-csi-drivers', ["OpenShift's CSI drivers", /-csi-driver-node$/]],
  ['ovn-kubernetes', ['OVN-Kubernetes', /^ovnkube-node$/]],
  ['rook-ceph', ['Rook', /^rook-ceph-operator$/]],
  ['tigera-operator', ['Calico', /^tigera-operator$/]],
  ['trident', ['Trident', /^trident-node-linux$/]],
  ['vmware-system-csi', ['vSphere CSI', /^vsphere-csi-node$/]],
])

/** True if a well-known network, DNS or storage plugin installs itself in this namespace. */
export function isPluginNamespace(name: string): boolean {
  return WELL_KNOWN.has(name)
}

/**
 * The namespaces of network, DNS and storage plugins that the safe selectors of this platform still
 * cover. Anybody can give a workload a plugin's name or volumes, so a plugin counts as well known
 * only if a ClusterRoleBinding, which no tenant can make, names its service account.
 */
export async function findPluginNamespaces(
  client: KubeClient,
  platform?: PlatformName,
): Promise<PluginNamespace[]> {
  const list = (resource: string) =>
    client.list({ apiVersion: 'apps/v1', resource, namespace: '' }, readPlugin)
  const [namespaces, daemonSets, deployments, accounts] = await Promise.all([
    listNamespaces(client),
    list('daemonsets'),
    list('deployments'),
    listBoundAccounts(client),
  ])
  const found = [...daemonSets, ...deployments]
    .flat()
    .map(({ account, hasUsualName, ...rest }) => ({
      ...rest,
      isWellKnown: hasUsualName && accounts.has(`${rest.namespace}/${account}`),
    }))
  const selector = getSafeSelector(platform)
  return namespaces
    .filter(({ labels }) => matchesLabels(selector, labels))
    .flatMap(({ name }) => {
      const here = found.filter(({ namespace }) => namespace === name)
      return here.find(({ isWellKnown }) => isWellKnown) ?? here[0] ?? []
    })
    .sort((a, b) => compareTexts(a.namespace, b.namespace))
}

function readPlugin(workload: JsonObject) {
  const namespace = stringAt(workload, 'metadata', 'namespace')
  const template = objectAt(workload, 'spec', 'template')
  const account = stringAt(template, 'spec', 'serviceAccountName') || 'default'
  const [known, names] = WELL_KNOWN.get(namespace) ?? []
  if (known !== undefined && names?.test(getName(workload)))
    return [{ namespace, account, plugin: known, hasUsualName: true }]
  const purpose = findPurpose(template)
  if (purpose === undefined) return []
  const plugin = `${purpose} plugin ${getName(workload)}`
  return [{ namespace, account, plugin, hasUsualName: false }]
}

/** Network and storage plugins register with the kubelet through folders of the node. */
function findPurpose(template: JsonObject): string | undefined {
  const paths = objectsAt(template, 'spec', 'volumes').map((volume) =>
    stringAt(volume, 'hostPath', 'path'),
  )
  if (paths.some((path) => /\/cni\/(net\.d|bin)\/?$/.test(path))) return 'network'
  if (paths.some((path) => /\/plugins_registry\/?$/.test(path))) return 'storage'
  const app = labelsIn(template)['k8s-app'] ?? ''
  return ['kube-dns', 'coredns', 'node-local-dns'].includes(app) ? 'DNS' : undefined
}

/** The service accounts with a right in the whole cluster, as `namespace/name`. */
async function listBoundAccounts(client: KubeClient): Promise<Set<string>> {
  const apiVersion = 'rbac.authorization.k8s.io/v1'
  try {
    const bound = await client.list(
      { apiVersion, resource: 'clusterrolebindings', namespace: '' },
      (binding) =>
        objectsAt(binding, 'subjects')
          .filter(({ kind }) => kind === 'ServiceAccount')
          .map((subject) => `${stringAt(subject, 'namespace')}/${stringAt(subject, 'name')}`),
    )
    return new Set(bound.flat())
  } catch (thrown) {
    if (isForbidden(thrown)) return new Set()
    throw thrown
  }
}
