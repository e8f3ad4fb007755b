/** Declares the libraries that the API server adds to CEL. */

import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const URL_TYPE = 'kubernetes.URL'

export const URL_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('url', overload('string_to_url', ['string'], URL_TYPE)),
  fn('isURL', overload('is_url_string', ['string'], 'bool')),
  fn('getScheme', member('url_get_scheme', [URL_TYPE], 'string')),
  fn('getHost', member('url_get_host', [URL_TYPE], 'string')),
  fn('getHostname', member('url_get_hostname', [URL_TYPE], 'string')),
  fn('getPort', member('url_get_port', [URL_TYPE], 'string')),
  fn('getEscapedPath', member('url_get_escaped_path', [URL_TYPE], 'string')),
  fn('getQuery', member('url_get_query', [URL_TYPE], 'map(string, list(string))')),
]

export const IP_TYPE = 'net.IP'

export const IP_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('ip', overload('string_to_ip', ['string'], IP_TYPE)),
  fn('isIP', overload('is_ip', ['string'], 'bool')),
  fn('ip.isCanonical', overload('ip_is_canonical', ['string'], 'bool')),
  fn('family', member('ip_family', [IP_TYPE], 'int')),
  fn('isUnspecified', member('ip_is_unspecified', [IP_TYPE], 'bool')),
  fn('isLoopback', member('ip_is_loopback', [IP_TYPE], 'bool')),
  fn('isLinkLocalMulticast', member('ip_is_link_local_multicast', [IP_TYPE], 'bool')),
  fn('isLinkLocalUnicast', member('ip_is_link_local_unicast', [IP_TYPE], 'bool')),
  fn('isGlobalUnicast', member('ip_is_global_unicast', [IP_TYPE], 'bool')),
  fn('string', overload('ip_to_string', [IP_TYPE], 'string')),
]

export const CIDR_TYPE = 'net.CIDR'

export const CIDR_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('cidr', overload('string_to_cidr', ['string'], CIDR_TYPE)),
  fn('isCIDR', overload('is_cidr', ['string'], 'bool')),
  fn(
    'containsIP',
    member('cidr_contains_ip_string', [CIDR_TYPE, 'string'], 'bool'),
    member('cidr_contains_ip_ip', [CIDR_TYPE, IP_TYPE], 'bool'),
  ),
  fn(
    'containsCIDR',
    member('cidr_contains_cidr_string', [CIDR_TYPE, 'string'], 'bool'),
    member('cidr_contains_cidr', [CIDR_TYPE, CIDR_TYPE], 'bool'),
  ),
  fn('ip', member('cidr_ip', [CIDR_TYPE], IP_TYPE)),
  fn('prefixLength', member('cidr_prefix_length', [CIDR_TYPE], 'int')),
  fn('masked', member('cidr_masked', [CIDR_TYPE], CIDR_TYPE)),
  fn('string', overload('cidr_to_string', [CIDR_TYPE], 'string')),
]

/** In cel-go's network extension, and in Kubernetes from 1.38. */
export const CIDR_MASK_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('isMask', member('cidr_is_mask', [CIDR_TYPE], 'bool')),
]

export const QUANTITY_TYPE = 'kubernetes.Quantity'

export const QUANTITY_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('quantity', overload('string_to_quantity', ['string'], QUANTITY_TYPE)),
  fn('isQuantity', overload('is_quantity_string', ['string'], 'bool')),
  fn('sign', overload('quantity_sign', [QUANTITY_TYPE], 'int')),
  fn('isGreaterThan', member('quantity_is_greater_than', [QUANTITY_TYPE, QUANTITY_TYPE], 'bool')),
  fn('isLessThan', member('quantity_is_less_than', [QUANTITY_TYPE, QUANTITY_TYPE], 'bool')),
  fn('compareTo', member('quantity_compare_to', [QUANTITY_TYPE, QUANTITY_TYPE], 'int')),
  fn('asApproximateFloat', member('quantity_get_float', [QUANTITY_TYPE], 'double')),
  fn('asInteger', member('quantity_get_int', [QUANTITY_TYPE], 'int')),
  fn('isInteger', member('quantity_is_integer', [QUANTITY_TYPE], 'bool')),
  fn(
    'add',
    member('quantity_add', [QUANTITY_TYPE, QUANTITY_TYPE], QUANTITY_TYPE),
    member('quantity_add_int', [QUANTITY_TYPE, 'int'], QUANTITY_TYPE),
  ),
  fn(
    'sub',
    member('quantity_sub', [QUANTITY_TYPE, QUANTITY_TYPE], QUANTITY_TYPE),
    member('quantity_sub_int', [QUANTITY_TYPE, 'int'], QUANTITY_TYPE),
  ),
]

export const SEMVER_TYPE = 'kubernetes.Semver'

/** Semantic versions; version 1 takes the `normalize` argument. */
export const SEMVER_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'semver',
    overload('string_to_semver', ['string'], SEMVER_TYPE),
    overload('string_bool_to_semver', ['string', 'bool'], SEMVER_TYPE),
  ),
  fn(
    'isSemver',
    overload('is_semver_string', ['string'], 'bool'),
    overload('is_semver_string_bool', ['string', 'bool'], 'bool'),
  ),
  fn('isGreaterThan', member('semver_is_greater_than', [SEMVER_TYPE, SEMVER_TYPE], 'bool')),
  fn('isLessThan', member('semver_is_less_than', [SEMVER_TYPE, SEMVER_TYPE], 'bool')),
  fn('compareTo', member('semver_compare_to', [SEMVER_TYPE, SEMVER_TYPE], 'int')),
  fn('major', member('semver_major', [SEMVER_TYPE], 'int')),
  fn('minor', member('semver_minor', [SEMVER_TYPE], 'int')),
  fn('patch', member('semver_patch', [SEMVER_TYPE], 'int')),
]

export const FORMAT_TYPE = 'kubernetes.NamedFormat'

/** The named string formats, in the API server's spelling. */
const FORMAT_NAMES = [
  'dns1123Label',
  'dns1123Subdomain',
  'dns1035Label',
  'qualifiedName',
  'dns1123LabelPrefix',
  'dns1123SubdomainPrefix',
  'dns1035LabelPrefix',
  'labelValue',
  'uri',
  'uuid',
  'byte',
  'date',
  'datetime',
] as const

export const NAMED_FORMAT_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('format.named', overload('format-named', ['string'], `optional_type(${FORMAT_TYPE})`)),
  fn('validate', member('format-validate', [FORMAT_TYPE, 'string'], 'optional_type(list(string))')),
  ...FORMAT_NAMES.map((name) => fn(`format.${name}`, overload(`format.${name}`, [], FORMAT_TYPE))),
]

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

/** Available only to mutating admission policies. */
export const JSON_PATCH_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('jsonpatch.escapeKey', overload('string_jsonpatch_escapeKey_string', ['string'], 'string')),
]
