import { type FunctionDeclaration, fn, member } from './declaration.ts'

const AUTHORIZER = 'kubernetes.authorization.Authorizer'
const PATH_CHECK = 'kubernetes.authorization.PathCheck'
const GROUP_CHECK = 'kubernetes.authorization.GroupCheck'
const RESOURCE_CHECK = 'kubernetes.authorization.ResourceCheck'
const DECISION = 'kubernetes.authorization.Decision'

export const AUTHORIZER_TYPES: readonly string[] = [
  AUTHORIZER,
  PATH_CHECK,
  GROUP_CHECK,
  RESOURCE_CHECK,
  DECISION,
]

/** Checks against the cluster's authorizer. */
export const AUTHORIZER_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('path', member('authorizer_path', [AUTHORIZER, 'string'], PATH_CHECK)),
  fn('group', member('authorizer_group', [AUTHORIZER, 'string'], GROUP_CHECK)),
  fn(
    'serviceAccount',
    member('authorizer_serviceaccount', [AUTHORIZER, 'string', 'string'], AUTHORIZER),
  ),
  fn('resource', member('groupcheck_resource', [GROUP_CHECK, 'string'], RESOURCE_CHECK)),
  fn(
    'subresource',
    member('resourcecheck_subresource', [RESOURCE_CHECK, 'string'], RESOURCE_CHECK),
  ),
  fn('namespace', member('resourcecheck_namespace', [RESOURCE_CHECK, 'string'], RESOURCE_CHECK)),
  fn('name', member('resourcecheck_name', [RESOURCE_CHECK, 'string'], RESOURCE_CHECK)),
  fn(
    'check',
    member('pathcheck_check', [PATH_CHECK, 'string'], DECISION),
    member('resourcecheck_check', [RESOURCE_CHECK, 'string'], DECISION),
  ),
  fn('errored', member('decision_errored', [DECISION], 'bool')),
  fn('error', member('decision_error', [DECISION], 'string')),
  fn('allowed', member('decision_allowed', [DECISION], 'bool')),
  fn('reason', member('decision_reason', [DECISION], 'string')),
]

/** Selectors of an authorizer check. */
export const AUTHORIZER_SELECTOR_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'fieldSelector',
    member('authorizer_fieldselector', [RESOURCE_CHECK, 'string'], RESOURCE_CHECK),
  ),
  fn(
    'labelSelector',
    member('authorizer_labelselector', [RESOURCE_CHECK, 'string'], RESOURCE_CHECK),
  ),
]
