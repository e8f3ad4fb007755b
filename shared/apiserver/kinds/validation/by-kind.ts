import { checkAutoscaler } from './autoscaler.ts'
import { checkClaim } from './claim.ts'
import { checkPriorityClass, checkStorageClass } from './classes.ts'
import { checkDefinition } from './custom/definition.ts'
import { checkConfigMap, checkSecret } from './data.ts'
import { checkDisruptionBudget } from './disruption-budget.ts'
import type { KindCheck } from './field.ts'
import { checkIngress } from './ingress.ts'
import { checkCronJob, checkJob } from './jobs.ts'
import { checkLimitRange } from './limit-range.ts'
import { checkFinalizerDomain } from './metadata.ts'
import { qualifiedNameErrors } from './names.ts'
import { checkNetworkPolicy } from './network-policy.ts'
import { checkEphemeralUpdate, checkPod, checkResize } from './pod/pod.ts'
import { checkTemplate } from './pod/spec.ts'
import { checkQuota } from './quota.ts'
import { checkRole, checkRoleBinding } from './rbac.ts'
import { checkService } from './service.ts'
import {
  checkDaemonSet,
  checkDeployment,
  checkReplicaSet,
  checkReplicationController,
  checkStatefulSet,
} from './workloads.ts'

const checkNamespace: KindCheck = (namespace, old) => {
  const finalizers = namespace.at('spec').at('finalizers')
  for (const item of finalizers.items) {
    const finalizer = old.isSet ? item : item.movedTo(finalizers.path)
    finalizer.satisfies(qualifiedNameErrors)
    checkFinalizerDomain(finalizer)
  }
}

const checkPriorityLevel: KindCheck = (level) => {
  const response = level.at('spec').at('limited').at('limitResponse')
  const [type, queuing] = [response.at('type'), response.at('queuing')]
  if (response.isSet) type.oneOf('Queue', 'Reject')
  // The API server does say `Limited` where it means `Queue`.
  if (type.text === 'Queue')
    queuing.require('must not be empty if limited.limitResponse.type is Limited')
  if (type.text === 'Reject')
    queuing.ifSet?.forbidden('must be nil if limited.limitResponse.type is not Limited')
}

/** The built-in resources and subresources that are validated beyond their metadata. */
export const KIND_CHECKS: Readonly<Record<string, KindCheck>> = {
  configmaps: checkConfigMap,
  limitranges: checkLimitRange,
  namespaces: checkNamespace,
  'namespaces/finalize': checkNamespace,
  persistentvolumeclaims: checkClaim,
  pods: checkPod,
  'pods/ephemeralcontainers': checkEphemeralUpdate,
  'pods/resize': checkResize,
  podtemplates: (object, _, { cluster }) => checkTemplate(object.at('template'), cluster.minor),
  replicationcontrollers: checkReplicationController,
  resourcequotas: checkQuota,
  secrets: checkSecret,
  services: checkService,
  'clusterrolebindings.rbac.authorization.k8s.io': checkRoleBinding,
  'clusterroles.rbac.authorization.k8s.io': checkRole,
  'cronjobs.batch': checkCronJob,
  'customresourcedefinitions.apiextensions.k8s.io': checkDefinition,
  'daemonsets.apps': checkDaemonSet,
  'deployments.apps': checkDeployment,
  'horizontalpodautoscalers.autoscaling': checkAutoscaler,
  'ingresses.networking.k8s.io': checkIngress,
  'jobs.batch': checkJob,
  'networkpolicies.networking.k8s.io': checkNetworkPolicy,
  'poddisruptionbudgets.policy': checkDisruptionBudget,
  'priorityclasses.scheduling.k8s.io': checkPriorityClass,
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io': checkPriorityLevel,
  'replicasets.apps': checkReplicaSet,
  'rolebindings.rbac.authorization.k8s.io': checkRoleBinding,
  'roles.rbac.authorization.k8s.io': checkRole,
  'statefulsets.apps': checkStatefulSet,
  'storageclasses.storage.k8s.io': checkStorageClass,
}
