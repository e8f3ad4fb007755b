import { listNamedNamespaces } from '../../policy/analysis/exception-namespaces.ts'
import { namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  isImagePolicy,
  type LabelSelector,
  type PolicyKind,
  policyId,
  policyKey,
  type ResourceRule,
} from '../../policy/types.ts'
import type { HashPort } from '../../ports.ts'
import { truncate } from '../../truncate.ts'
import { type AttestorSnapshot, type Named, snapshotAttestor } from './attestor.ts'
import { hashOf, type Settings, toSettings } from './settings.ts'

export interface Selectors {
  namespaceSelector: LabelSelector
  objectSelector: LabelSelector
}

export interface PolicySnapshot extends Selectors {
  id: string
  key: string
  kind: PolicyKind
  denies: boolean
  role: 'default deny' | 'signer' | 'block' | 'check'
  /** One text for each operation on a resource, those of its autogen variants included. */
  rules: readonly string[]
  excludedRules: readonly string[]
  conditions: readonly string[]
  globs: readonly string[]
  validations: readonly Named[]
  attestors: readonly AttestorSnapshot[]
  exceptions: readonly ExceptionSnapshot[]
  /** All other members. */
  settings: Settings
}

export interface ExceptionSnapshot {
  name: string
  /** Absent if it may apply in any. */
  namespaces?: readonly string[] | undefined
  /** Without those that say no more than `namespaces`. */
  conditions: readonly string[]
  images: readonly string[]
  allowedValues: readonly string[]
  expiresAt?: number | undefined
  /** All other members. */
  settings: Settings
}

/** The members of a policy that only name or report it, or that follow from its other members. */
const NEUTRAL_IN_POLICY = [
  ...['kind', 'name', 'namespace', 'apiVersion', 'source', 'category', 'severity'],
  ...['validationActions', 'hash', 'moreNeverHurts', 'hasNotaryIdentities'],
]

/** Enough of a validation's message or expression to find it in the file. */
const MAX_VALIDATION_CHARS = 120

/** `variants` are those for Pod controllers. Apart from their rules, they follow from the policy. */
export function snapshotPolicy(
  policy: CompiledPolicy,
  variants: readonly CompiledPolicy[],
  hash: HashPort,
): PolicySnapshot {
  const { matchConstraints, matchConditions, matchImageReferences: references, ...more } = policy
  const { validations, attestors, exceptions, variables, images, ...rest } = more
  const { namespaceSelector = {}, objectSelector = {}, ...constraints } = matchConstraints
  const globs = references.flatMap((each) => ('glob' in each ? each.glob : []))
  const hasOnlyGlobs = globs.length === references.length
  const listRules = (list: 'resourceRules' | 'excludeResourceRules') =>
    [policy, ...variants].flatMap(({ matchConstraints: own, autogen }) =>
      own[list].flatMap((rule) => describeRule(rule, autogen)),
    )
  const members = {
    ...rest,
    ...nameExpressions('variables', variables),
    ...nameExpressions('images', images),
    ...(!hasOnlyGlobs && {
      matchImageReferences: references.map((each) =>
        'glob' in each ? each : { expression: each.expression.source },
      ),
    }),
    matchConstraints: { matchPolicy: 'Equivalent', ...constraints },
    auditAnnotations: rest.auditAnnotations.map((each) => each.valueExpression.source),
    mutations: rest.mutations?.map(({ expression, ...each }) => [each, expression.source]),
    schemas: rest.schemas && hashOf(rest.schemas, hash),
  }
  const compared = ['matchConstraints.resourceRules', 'matchConstraints.excludeResourceRules']
  // A block's variable only repeats the digests of its globs.
  if (policy.isBlock) compared.push('variables.blocked')
  return {
    id: policyId(policy),
    key: policyKey(policy),
    kind: policy.kind,
    denies: denies(policy),
    role: findRole(policy),
    namespaceSelector,
    objectSelector,
    rules: listRules('resourceRules'),
    excludedRules: listRules('excludeResourceRules'),
    conditions: matchConditions.map(({ expression }) => expression.source.trim()),
    globs: isImagePolicy(policy) && references.length === 0 ? ['*'] : globs,
    validations: validations.map(({ expression, message, messageExpression: _, ...other }) => ({
      text: truncate(message ?? expression.source, MAX_VALIDATION_CHARS),
      hash: hashOf([expression.source.trim(), other], hash),
    })),
    attestors: attestors.map((each) => snapshotAttestor(each, policy, hash)),
    exceptions: exceptions.map((each) => snapshotException(each, policy, hash)),
    settings: toSettings(members, hash, [...NEUTRAL_IN_POLICY, ...compared]),
  }
}

function findRole(policy: CompiledPolicy): PolicySnapshot['role'] {
  if (policy.isBlock) return 'block'
  if (isDefaultDeny(policy)) return 'default deny'
  return namesSigner(policy) ? 'signer' : 'check'
}

function nameExpressions(list: string, items: CompiledPolicy['variables']) {
  return Object.fromEntries(
    items.map(({ name, expression, ...rest }) => [
      `${list}.${name}`,
      Object.keys(rest).length > 0 ? [expression.source, rest] : expression.source.trim(),
    ]),
  )
}

function describeRule(rule: ResourceRule, autogen: string | undefined): string[] {
  const { apiGroups, apiVersions, operations, resources, scope = '*', ...rest } = rule
  const limits = { ...rest, ...(scope !== '*' && { scope }), ...(autogen && { autogen }) }
  const end = Object.keys(limits).length > 0 ? ` ${JSON.stringify(limits)}` : ''
  const versions = apiGroups.flatMap((group) =>
    apiVersions.map((version) => (group === '' ? version : `${group}/${version}`)),
  )
  return versions.flatMap((version) =>
    resources.flatMap((resource) =>
      operations.map((operation) => `${operation} of ${version} ${resource}${end}`),
    ),
  )
}

/** `request.namespace == "shop"`, or `request.namespace in ["shop", "lab"]`. */
const ONLY_NAMESPACES =
  /^request\.namespace (== ("[\w-]+"|'[\w-]+')|in \[(("[\w-]+"|'[\w-]+'),? ?)+\])$/

function snapshotException(
  exception: CompiledException,
  policy: CompiledPolicy,
  hash: HashPort,
): ExceptionSnapshot {
  const { name, matchConditions, images, allowedValues, expiresAt, onlyIn, ...rest } = exception
  const named = listNamedNamespaces(exception)
  const limit = onlyIn ?? policy.namespace
  const confined = limit === undefined ? undefined : [limit].flat()
  return {
    name,
    namespaces: confined?.filter((each) => named?.includes(each) ?? true) ?? named,
    conditions: matchConditions
      .map(({ expression }) => expression.source.trim())
      .filter((source) => confined === undefined || !ONLY_NAMESPACES.test(source)),
    images: images ?? [],
    allowedValues: allowedValues ?? [],
    expiresAt,
    // These say only where it is written, and how its result is reported.
    settings: toSettings(rest, hash, ['source', 'reportResult', 'priority']),
  }
}
