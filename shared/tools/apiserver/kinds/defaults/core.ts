import { listAt, objectAt, stringAt } from '../../../../json/fields.ts'
import { getPullPolicy } from './pod.ts'
import { type DefaultsTable, when } from './rule.ts'

const CONTAINER: DefaultsTable[string] = [
  { terminationMessagePath: '/dev/termination-log', terminationMessagePolicy: 'File' },
  (container) => ({ imagePullPolicy: getPullPolicy(stringAt(container, 'image')) }),
]
const FILE_MODE = { defaultMode: 0o644 }

/** Those that OpenAPI states, such as the protocol of a container's port, are in the type table. */
export const CORE_DEFAULTS: DefaultsTable = {
  'core/v1.PodSpec': {
    dnsPolicy: 'ClusterFirst',
    restartPolicy: 'Always',
    schedulerName: 'default-scheduler',
    securityContext: {},
    terminationGracePeriodSeconds: 30,
  },
  'core/v1.Container': CONTAINER,
  'core/v1.EphemeralContainer': CONTAINER,
  'core/v1.Probe': {
    timeoutSeconds: 1,
    periodSeconds: 10,
    successThreshold: 1,
    failureThreshold: 3,
  },
  'core/v1.HTTPGetAction': { path: '/', scheme: 'HTTP' },
  'core/v1.ObjectFieldSelector': { apiVersion: 'v1' },

  'core/v1.Volume': (volume) =>
    Object.keys(volume).every((key) => key === 'name') ? { emptyDir: {} } : {},
  'core/v1.ConfigMapVolumeSource': FILE_MODE,
  'core/v1.DownwardAPIVolumeSource': FILE_MODE,
  'core/v1.ProjectedVolumeSource': FILE_MODE,
  'core/v1.SecretVolumeSource': FILE_MODE,
  'core/v1.HostPathVolumeSource': { type: '' },
  'core/v1.ServiceAccountTokenProjection': { expirationSeconds: 3600 },

  'core/v1.PersistentVolumeStatus': { phase: 'Pending' },
  'core/v1.PersistentVolumeClaimSpec': { volumeMode: 'Filesystem' },
  'core/v1.PersistentVolumeClaimStatus': { phase: 'Pending' },

  'core/v1.ServiceSpec': [
    { type: 'ClusterIP', sessionAffinity: 'None' },
    when('type', 'ClusterIP', { internalTrafficPolicy: 'Cluster' }),
    when('type', 'NodePort', {
      internalTrafficPolicy: 'Cluster',
      externalTrafficPolicy: 'Cluster',
    }),
    when('type', 'LoadBalancer', {
      internalTrafficPolicy: 'Cluster',
      externalTrafficPolicy: 'Cluster',
      allocateLoadBalancerNodePorts: true,
    }),
    (spec) =>
      spec.type === 'ClusterIP' && listAt(spec, 'externalIPs').length > 0
        ? { externalTrafficPolicy: 'Cluster' }
        : {},
  ],
  'core/v1.EndpointPort': { protocol: 'TCP' },

  'core/v1.NamespaceStatus': { phase: 'Active' },
  'core/v1.NodeStatus': (status) => ({ allocatable: objectAt(status, 'capacity') }),
  'core/v1.ReplicationControllerSpec': (spec) => ({
    selector: objectAt(spec, 'template', 'metadata', 'labels'),
  }),
  'core/v1.Secret': { type: 'Opaque' },
}
