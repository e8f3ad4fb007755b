import type { AdmissionPlugin } from '../../context.ts'
import { CERTIFICATE_SUBJECT_RESTRICTION } from './certificate-subject.ts'
import { DEFAULT_INGRESS_CLASS, DEFAULT_STORAGE_CLASS } from './default-class.ts'
import { LIMIT_RANGER } from './limit-ranger.ts'
import { NAMESPACE_LIFECYCLE } from './namespace-lifecycle.ts'
import { POD_SECURITY } from './pod-security/plugin.ts'
import { PRIORITY } from './priority.ts'
import { RUNTIME_CLASS } from './runtime-class.ts'
import { SERVICE_ACCOUNT } from './service-account.ts'
import { PERSISTENT_VOLUME_CLAIM_RESIZE, STORAGE_OBJECT_IN_USE_PROTECTION } from './storage.ts'
import { DEFAULT_TOLERATION_SECONDS, TAINT_NODES_BY_CONDITION } from './taints.ts'

/**
 * The default plugins that run before policies and webhooks, in the API server's order. Those that
 * only ask the authorizer, such as CertificateApproval, are left out: requests count as authorized.
 */
export const IN_TREE_PLUGINS: readonly AdmissionPlugin[] = [
  NAMESPACE_LIFECYCLE,
  LIMIT_RANGER,
  SERVICE_ACCOUNT,
  TAINT_NODES_BY_CONDITION,
  POD_SECURITY,
  PRIORITY,
  DEFAULT_TOLERATION_SECONDS,
  DEFAULT_STORAGE_CLASS,
  STORAGE_OBJECT_IN_USE_PROTECTION,
  PERSISTENT_VOLUME_CLAIM_RESIZE,
  RUNTIME_CLASS,
  CERTIFICATE_SUBJECT_RESTRICTION,
  DEFAULT_INGRESS_CLASS,
]
