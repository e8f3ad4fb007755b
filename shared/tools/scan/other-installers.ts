import { stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { parseGroupVersion } from '../apiserver/api-version.ts'
import type { SkippedRelease } from './input.ts'

/** The kinds that hold or fetch other objects, and that the scan does not render, by group. */
const KINDS = new Map(
  Object.entries({
    'addons.cluster.x-k8s.io': ['ClusterResourceSet', 'HelmChartProxy'],
    'apps.open-cluster-management.io': ['Subscription'],
    'config.projectsveltos.io': ['ClusterProfile', 'Profile'],
    'configsync.gke.io': ['RepoSync', 'RootSync'],
    'core.oam.dev': ['Application'],
    'fleet.cattle.io': ['Bundle', 'GitRepo', 'HelmOp'],
    'fluxcd.controlplane.io': ['ResourceSet'],
    'gitops.kluctl.io': ['KluctlDeployment'],
    'helm.fluxcd.io': ['HelmRelease'],
    'helm.k0sproject.io': ['Chart'],
    'hive.openshift.io': ['SelectorSyncSet', 'SyncSet'],
    'kappctrl.k14s.io': ['App'],
    'olm.operatorframework.io': ['ClusterExtension'],
    'packaging.carvel.dev': ['PackageInstall'],
    'tanka.dev': ['Environment'],
    'template.openshift.io': ['Template', 'TemplateInstance'],
    'work.open-cluster-management.io': ['ManifestWork', 'ManifestWorkReplicaSet'],
  }),
)

/** Undefined unless the object installs others in a way that the scan cannot follow. */
export function findOtherInstaller(object: JsonObject): SkippedRelease | undefined {
  const kind = stringAt(object, 'kind')
  const { group } = parseGroupVersion(stringAt(object, 'apiVersion'))
  if (!KINDS.get(group)?.includes(kind)) return undefined
  const message = `the scan does not render ${kind}.${group}; pipe what it installs into "countersign scan -"`
  return { reason: 'unsupported-source', message }
}
