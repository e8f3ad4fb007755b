import { cpuMetric } from '../convert/autoscaler.ts'
import { type DefaultsTable, when } from './rule.ts'

const ROLLING = [{ type: 'RollingUpdate' }, when('type', 'RollingUpdate', { rollingUpdate: {} })]
const RBAC_GROUP = { apiGroup: 'rbac.authorization.k8s.io' }
const DEVICE_COUNT = [
  { allocationMode: 'ExactCount' },
  when('allocationMode', 'ExactCount', { count: 1 }),
]
const MATCHING = { matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector: {} }
const WEBHOOK = { ...MATCHING, failurePolicy: 'Fail', timeoutSeconds: 10 }

export const GROUP_DEFAULTS: DefaultsTable = {
  'admissionregistration/v1.MutatingWebhook': { ...WEBHOOK, reinvocationPolicy: 'Never' },
  'admissionregistration/v1.ValidatingWebhook': WEBHOOK,
  'admissionregistration/v1.RuleWithOperations': { scope: '*' },
  'admissionregistration/v1.ServiceReference': { port: 443 },
  'admissionregistration/v1.ValidatingAdmissionPolicySpec': { failurePolicy: 'Fail' },
  'admissionregistration/v1.MatchResources': MATCHING,
  'admissionregistration/v1.NamedRuleWithOperations': { scope: '*' },
  'admissionregistration/v1beta1.MutatingAdmissionPolicySpec': { failurePolicy: 'Fail' },
  'admissionregistration/v1beta1.MatchResources': MATCHING,
  'admissionregistration/v1beta1.NamedRuleWithOperations': { scope: '*' },
  'admissionregistration/v1alpha1.MutatingAdmissionPolicySpec': { failurePolicy: 'Fail' },
  'admissionregistration/v1alpha1.MatchResources': MATCHING,
  'admissionregistration/v1alpha1.NamedRuleWithOperations': { scope: '*' },
  'admissionregistration/v1alpha1.ParamRef': { parameterNotFoundAction: 'Deny' },

  'apiextensions/v1.CustomResourceDefinitionSpec': { conversion: { strategy: 'None' } },
  'apiextensions/v1.ServiceReference': { port: 443 },
  'apiregistration/v1.ServiceReference': { port: 443 },

  'apps/v1.DaemonSetSpec': { revisionHistoryLimit: 10 },
  'apps/v1.DaemonSetUpdateStrategy': ROLLING,
  'apps/v1.DeploymentSpec': { replicas: 1, revisionHistoryLimit: 10, progressDeadlineSeconds: 600 },
  'apps/v1.DeploymentStrategy': ROLLING,
  'apps/v1.ReplicaSetSpec': { replicas: 1 },
  'apps/v1.StatefulSetSpec': {
    replicas: 1,
    revisionHistoryLimit: 10,
    podManagementPolicy: 'OrderedReady',
    persistentVolumeClaimRetentionPolicy: {},
  },
  'apps/v1.StatefulSetPersistentVolumeClaimRetentionPolicy': {
    whenDeleted: 'Retain',
    whenScaled: 'Retain',
  },
  'apps/v1.StatefulSetUpdateStrategy': when('type', undefined, {
    type: 'RollingUpdate',
    rollingUpdate: {},
  }),

  'authentication/v1.TokenRequestSpec': { expirationSeconds: 3600 },

  'autoscaling/v1.HorizontalPodAutoscalerSpec': { minReplicas: 1 },
  'autoscaling/v2.HorizontalPodAutoscalerSpec': { minReplicas: 1, metrics: [cpuMetric()] },

  'batch/v1.CronJobSpec': {
    concurrencyPolicy: 'Allow',
    suspend: false,
    successfulJobsHistoryLimit: 3,
    failedJobsHistoryLimit: 1,
  },
  'batch/v1.PodFailurePolicyOnPodConditionsPattern': { status: 'True' },

  'discovery/v1.EndpointPort': { name: '', protocol: 'TCP' },

  'flowcontrol/v1.FlowSchemaSpec': { matchingPrecedence: 1000 },
  'flowcontrol/v1.ExemptPriorityLevelConfiguration': {
    nominalConcurrencyShares: 0,
    lendablePercent: 0,
  },
  'flowcontrol/v1.LimitedPriorityLevelConfiguration': {
    nominalConcurrencyShares: 30,
    lendablePercent: 0,
  },
  'flowcontrol/v1.QueuingConfiguration': { queues: 64, handSize: 8, queueLengthLimit: 50 },

  'networking/v1.IngressClassParametersReference': { scope: 'Cluster' },
  'networking/v1.NetworkPolicyPort': { protocol: 'TCP' },
  'networking/v1.NetworkPolicySpec': ({ egress }) => ({
    policyTypes: egress ? ['Ingress', 'Egress'] : ['Ingress'],
  }),

  'rbac/v1.RoleRef': RBAC_GROUP,
  'rbac/v1.Subject': [when('kind', 'User', RBAC_GROUP), when('kind', 'Group', RBAC_GROUP)],

  'resource/v1.DeviceSubRequest': DEVICE_COUNT,
  'resource/v1.ExactDeviceRequest': DEVICE_COUNT,

  'scheduling/v1.PriorityClass': { preemptionPolicy: 'PreemptLowerPriority' },

  'storage/v1.CSIDriverSpec': {
    attachRequired: true,
    fsGroupPolicy: 'ReadWriteOnceWithFSType',
    podInfoOnMount: false,
    requiresRepublish: false,
    seLinuxMount: false,
    storageCapacity: false,
    volumeLifecycleModes: ['Persistent'],
  },
  'storage/v1.StorageClass': { reclaimPolicy: 'Delete', volumeBindingMode: 'Immediate' },
}
