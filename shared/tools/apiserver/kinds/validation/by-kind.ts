import type { ServedResource } from '../../catalog.ts'
import type { ChainContext, RequestAttributes } from '../../context.ts'
import { type FieldError, resourceText } from '../../status.ts'
import { checkApiService } from './api-service.ts'
import { checkAutoscaler } from './autoscaler.ts'
import { checkClaim } from './claim.ts'
import {
  checkAttributesClass,
  checkPriorityClass,
  checkRuntimeClass,
  checkStorageClass,
} from './classes.ts'
import { checkDefinition } from './custom/definition.ts'
import { customCheck } from './custom/resource.ts'
import { checkConfigMap, checkSecret } from './data.ts'
import { checkEndpointSlice, checkEndpoints } from './endpoints.ts'
import { type KindCheck, ObjectField } from './field.ts'
import { checkFlowSchema, checkPriorityLevel } from './flow-control.ts'
import { checkIngress, checkIngressClass } from './ingress.ts'
import { checkCronJob, checkJob } from './jobs.ts'
import { checkLimitRange } from './limit-range.ts'
import { checkFinalizerDomain, checkMetadata } from './metadata.ts'
import { qualifiedNameErrors } from './names.ts'
import { checkNetworkPolicy } from './network-policy.ts'
import { checkEphemeralUpdate, checkPod, checkResize } from './pod/pod.ts'
import { checkTemplate } from './pod/spec.ts'
import { checkQuota } from './quota.ts'
import { checkRole, checkRoleBinding } from './rbac.ts'
import { checkBySchema } from './schema.ts'
import { checkService } from './service.ts'
import { checkCsiDriver, checkPersistentVolume } from './storage.ts'
import { findWarnings } from './warnings.ts'
import {
  checkControllerRevision,
  checkDaemonSet,
  checkDeployment,
  checkDisruptionBudget,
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

const checkLease: KindCheck = (lease) => {
  const spec = lease.at('spec')
  const seconds = spec.at('leaseDurationSeconds')
  if (seconds.number <= 0) seconds.ifSet?.invalid('must be greater than 0')
  spec.at('leaseTransitions').nonNegative()
}

/** The built-in resources and subresources that are validated beyond their metadata. */
export const KIND_CHECKS: Readonly<Record<string, KindCheck>> = {
  configmaps: checkConfigMap,
  endpoints: checkEndpoints,
  limitranges: checkLimitRange,
  namespaces: checkNamespace,
  'namespaces/finalize': checkNamespace,
  persistentvolumeclaims: checkClaim,
  persistentvolumes: checkPersistentVolume,
  pods: checkPod,
  'pods/ephemeralcontainers': checkEphemeralUpdate,
  'pods/resize': checkResize,
  podtemplates: (object, _, { cluster }) => checkTemplate(object.at('template'), cluster.minor),
  replicationcontrollers: checkReplicationController,
  resourcequotas: checkQuota,
  secrets: checkSecret,
  services: checkService,
  'apiservices.apiregistration.k8s.io': checkApiService,
  'clusterrolebindings.rbac.authorization.k8s.io': checkRoleBinding,
  'clusterroles.rbac.authorization.k8s.io': checkRole,
  'controllerrevisions.apps': checkControllerRevision,
  'cronjobs.batch': checkCronJob,
  'csidrivers.storage.k8s.io': checkCsiDriver,
  'customresourcedefinitions.apiextensions.k8s.io': checkDefinition,
  'daemonsets.apps': checkDaemonSet,
  'deployments.apps': checkDeployment,
  'endpointslices.discovery.k8s.io': checkEndpointSlice,
  'flowschemas.flowcontrol.apiserver.k8s.io': checkFlowSchema,
  'horizontalpodautoscalers.autoscaling': checkAutoscaler,
  'ingressclasses.networking.k8s.io': checkIngressClass,
  'ingresses.networking.k8s.io': checkIngress,
  'jobs.batch': checkJob,
  'leases.coordination.k8s.io': checkLease,
  'networkpolicies.networking.k8s.io': checkNetworkPolicy,
  'poddisruptionbudgets.policy': checkDisruptionBudget,
  'priorityclasses.scheduling.k8s.io': checkPriorityClass,
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io': checkPriorityLevel,
  'replicasets.apps': checkReplicaSet,
  'rolebindings.rbac.authorization.k8s.io': checkRoleBinding,
  'roles.rbac.authorization.k8s.io': checkRole,
  'runtimeclasses.node.k8s.io': checkRuntimeClass,
  'statefulsets.apps': checkStatefulSet,
  'storageclasses.storage.k8s.io': checkStorageClass,
  'volumeattributesclasses.storage.k8s.io': checkAttributesClass,
}

/**
 * What the API server finds wrong with the prepared object of a CREATE or UPDATE, in its order and
 * words. This is a subset of its rules: an object without errors may still break another one.
 */
export function validateObject(request: RequestAttributes, context: ChainContext): FieldError[] {
  const { resource } = request
  // Reviews, evictions and the like are never stored, and need no name.
  if (!resource.verbs.includes('get')) return []
  const object = new ObjectField(request.object)
  const old = new ObjectField(request.oldObject)
  checkMetadata(object.at('metadata'), old.at('metadata'), resource, context.cluster.minor)
  checkOf(resource)?.(object, old, context, request.dryRun)
  if (object.errors.length === 0 && resource.subresource === '') {
    for (const warning of findWarnings(object, old, resource, context.cluster.minor))
      context.warn(warning)
  }
  return object.errors
}

function checkOf(resource: ServedResource): KindCheck | undefined {
  const { gvr, subresource } = resource
  if (subresource === 'scale') return (scale) => scale.at('spec').at('replicas').nonNegative()
  if (resource.kind.custom) return customCheck(resource)
  const key = resourceText(gvr, subresource)
  // A ServiceAccount has no rules of its own, and `validateConfiguration` has those of this group.
  if (key === 'serviceaccounts' || gvr.group === 'admissionregistration.k8s.io') return undefined
  return KIND_CHECKS[key] ?? partialCheck(resource)
}

/** For what has no check of its own. */
function partialCheck({ kind: { gvk, schema }, subresource }: ServedResource): KindCheck {
  return (object, old, context) => {
    // An update may keep what a new object could not have.
    if (!old.isSet && subresource === '') checkBySchema(object, gvk.kind, schema)
    const what = `${gvk.kind}${subresource && `'s ${subresource}`}`
    const fields = old.isSet ? 'the types of its fields' : 'its OpenAPI schema'
    context.assumeValid(`the ${what} is valid: only its metadata and ${fields} are checked`)
  }
}
