import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { getGroup } from '../../cluster/kinds.ts'

/** The built-in workload that a custom one makes its Pods with. */
export interface PodOwner {
  apiVersion: string
  kind: string
}

export const REPLICA_SET: PodOwner = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }

interface KnownWorkload {
  /** Absent if the operator creates the Pods itself. */
  through?: PodOwner
  /** True if the operator adds what a valid Pod needs, such as the port of a probe. */
  isCompleted?: true
  /** The name that the operator gives a container without one. */
  containerName?: string
}

const KNATIVE: KnownWorkload = {
  through: REPLICA_SET,
  isCompleted: true,
  containerName: 'user-container',
}

/** The custom workloads of which more is known than their shape. */
const WORKLOADS = new Map<string, KnownWorkload>([
  ['Rollout.argoproj.io', { through: REPLICA_SET }],
  [
    'DeploymentConfig.apps.openshift.io',
    { through: { apiVersion: 'v1', kind: 'ReplicationController' } },
  ],
  ['ScaledJob.keda.sh', { through: { apiVersion: 'batch/v1', kind: 'Job' } }],
  ['CloneSet.apps.kruise.io', {}],
  ['StatefulSet.apps.kruise.io', {}],
  ['DaemonSet.apps.kruise.io', {}],
  ['Service.serving.knative.dev', KNATIVE],
  ['Configuration.serving.knative.dev', KNATIVE],
])

/**
 * The kinds for which an operator writes the Pods, by group. Their manifests need show no sign of
 * that, and a template in them is only merged into the operator's own.
 */
const OPERATED = new Map(
  Object.entries({
    'acid.zalan.do': ['postgresql'],
    'agent.k8s.elastic.co': ['Agent'],
    'apm.k8s.elastic.co': ['ApmServer'],
    'argoproj.io': ['ArgoCD', 'CronWorkflow', 'EventBus', 'EventSource', 'Sensor', 'Workflow'],
    'beat.k8s.elastic.co': ['Beat'],
    'build.openshift.io': ['BuildConfig'],
    'ceph.rook.io': ['CephCluster', 'CephFilesystem', 'CephNFS', 'CephObjectStore'],
    'clickhouse.altinity.com': ['ClickHouseInstallation'],
    'dragonflydb.io': ['Dragonfly'],
    'elasticsearch.k8s.elastic.co': ['Elasticsearch'],
    'flink.apache.org': ['FlinkDeployment'],
    'fluxcd.controlplane.io': ['FluxInstance'],
    'grafana.integreatly.org': ['Grafana'],
    'helm.cattle.io': ['HelmChart'],
    'helm.crossplane.io': ['Release'],
    'helm.m.crossplane.io': ['Release'],
    'install.istio.io': ['IstioOperator'],
    'jaegertracing.io': ['Jaeger'],
    'k8s.keycloak.org': ['Keycloak'],
    'k8s.mariadb.com': ['MariaDB', 'MaxScale'],
    'kafka.strimzi.io': ['Kafka', 'KafkaBridge', 'KafkaConnect', 'KafkaMirrorMaker2'],
    'kibana.k8s.elastic.co': ['Kibana'],
    'kubevirt.io': ['VirtualMachine', 'VirtualMachineInstance'],
    'logstash.k8s.elastic.co': ['Logstash'],
    'minio.min.io': ['Tenant'],
    'mongodbcommunity.mongodb.com': ['MongoDBCommunity'],
    'monitoring.coreos.com': ['Alertmanager', 'Prometheus', 'PrometheusAgent', 'ThanosRuler'],
    'opentelemetry.io': ['OpenTelemetryCollector'],
    'operator.victoriametrics.com': [
      'VMAgent',
      'VMAlert',
      'VMAlertmanager',
      'VMCluster',
      'VMSingle',
    ],
    'operators.coreos.com': ['Subscription'],
    'pkg.crossplane.io': ['Function', 'Provider'],
    'postgres-operator.crunchydata.com': ['PostgresCluster'],
    'postgresql.cnpg.io': ['Cluster', 'Pooler'],
    'rabbitmq.com': ['RabbitmqCluster'],
    'serving.kserve.io': ['InferenceService'],
    'tekton.dev': ['PipelineRun', 'TaskRun'],
    'upgrade.cattle.io': ['Plan'],
    'volsync.backube': ['ReplicationDestination', 'ReplicationSource'],
  }),
)

/** Policies, blueprints and services of a cloud describe containers, but start none in the cluster. */
const WITHOUT_PODS =
  /Policy\.|\.(kyverno\.io|gatekeeper\.sh|kubewarden\.io|toolkit\.fluxcd\.io|apiextensions\.crossplane\.io|kro\.run|upbound\.io|cnrm\.cloud\.google\.com)$/

/** `Rollout.argoproj.io`. */
export function getQualifiedKind(object: JsonObject): string {
  return `${stringAt(object, 'kind')}.${getGroup({ object })}`
}

export function getKnownWorkload(object: JsonObject): KnownWorkload | undefined {
  return WORKLOADS.get(getQualifiedKind(object))
}

export function isOperated(object: JsonObject): boolean {
  return OPERATED.get(getGroup({ object }))?.includes(stringAt(object, 'kind')) === true
}

export function startsNoPods(object: JsonObject): boolean {
  return WITHOUT_PODS.test(getQualifiedKind(object))
}
