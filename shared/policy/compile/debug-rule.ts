import { type RuleTarget, ruleMismatch } from '../../admission/rule.ts'
import type { Node } from '../../cel/ast.ts'
import {
  excusesByOwnContainers,
  findDebugRead,
  selectsByDebugContainers,
  selectsBySubresource,
} from '../analysis/debug-reads.ts'
import { listReadContainers } from '../analysis/image-volumes.ts'
import { splitValidation } from '../analysis/validation-parts.ts'
import { isDefaultDeny } from '../default-deny.ts'
import { hasNames, POD_CREATION } from '../match.ts'
import {
  type CompiledPolicy,
  type DebugPart,
  isImagePolicy,
  isValidatingKind,
  type MatchConstraints,
  type ResourceRule,
} from '../types.ts'
import { checksEachContainer } from '../update/per-image.ts'
import { findDecidingFields } from '../update/validating.ts'
import { listReads } from './unmatched-writes.ts'

// An ephemeral container can only arrive through its subresource, so a policy that reads such
// containers and names only `pods` would never see one. The missing rule is added to the compiled
// policy, from which the webhooks, the engine and the commands all take what it matches.

/** What a rule is compared with when `kubectl debug` adds a container. */
export const DEBUG = { ...POD_CREATION, subresource: 'ephemeralcontainers', operation: 'UPDATE' }

const POD_WRITES = [POD_CREATION, { ...POD_CREATION, operation: 'UPDATE' }]

type Validation = CompiledPolicy['validations'][number]

/** Makes a policy about Pods that reads their ephemeral containers see each one that is added. */
export function coverDebugging(policy: CompiledPolicy): CompiledPolicy {
  const { matchConstraints: written, variables } = policy
  if (policy.mode !== undefined || excludesDebugging(written)) return policy
  if (listPodWrites(written).length === 0) return policy
  if (isImagePolicy(policy))
    return readsDebugImages(policy) ? { ...policy, matchConstraints: addRules(written) } : policy
  if (!isValidatingKind(policy.kind)) return policy
  const parts = policy.validations.map(({ expression }) =>
    splitValidation(expression.ast, variables),
  )
  const selects = selectsByDebugContainers(policy)
  const isAsked =
    selects || parts.flat().some((ast) => findDebugRead(ast, variables) === 'possible')
  const isWritten = written.resourceRules.some((rule) => matches(rule, DEBUG))
  if (!isAsked && !isWritten) return policy
  // Under such a condition, a validation of the Pod may say which Pods can be debugged.
  const isSingledOut = selects || (isWritten && selectsBySubresource(policy))
  const chooseView = (ast: Node, validation: Validation): DebugPart['sees'] | undefined => {
    const read = findDebugRead(ast, variables)
    if (read === 'impossible') return undefined
    if (read === 'possible') {
      if (!checksEachContainer(ast, variables)) return 'pod'
      // Splitting can make such an alternative, so only the validation as it is written tells.
      return excusesByOwnContainers(validation.expression.ast, variables) ? 'beside' : 'added'
    }
    // Whoever names the subresource may mean the request itself, such as who sends it.
    const part = { ...validation, expression: { ...validation.expression, ast } }
    if (!isAsked || isSingledOut || (isWritten && !readsOnlyPod(policy, part))) return 'pod'
    return read === 'inherited' ? read : undefined
  }
  const validations = policy.validations.map((validation, index) => {
    const own = parts[index] ?? []
    const onDebug = own.flatMap((ast) => {
      const sees = chooseView(ast, validation)
      return sees ? [{ sees, ...(own.length > 1 && { ast }) }] : []
    })
    const isWhole = onDebug.filter(({ sees }) => sees === 'pod').length === own.length
    return isWhole ? validation : { ...validation, onDebug }
  })
  return { ...policy, validations, matchConstraints: isAsked ? addRules(written) : written }
}

export function excludesDebugging({ excludeResourceRules }: MatchConstraints): boolean {
  return matchesEveryName(excludeResourceRules, DEBUG)
}

function readsDebugImages(policy: CompiledPolicy): boolean {
  const { validations, variables } = policy
  const expressions = [...validations, ...policy.images].map(({ expression }) => expression)
  return (
    // It asks for a signer of every image, whichever lists its validations name.
    isDefaultDeny(policy) ||
    listReadContainers(policy).includes('ephemeralContainers') ||
    expressions.some(({ ast }) => findDebugRead(ast, variables) === 'possible') ||
    selectsByDebugContainers(policy)
  )
}

function readsOnlyPod(policy: CompiledPolicy, validation: Validation) {
  const alone = { ...policy, validations: [validation], matchConditions: [] }
  const readsPod = listReads(alone).some((read) => read.validation !== undefined)
  return readsPod && findDecidingFields(alone) !== undefined
}

/** The added rules keep the names of the Pods that the written ones select or leave out. */
function addRules(written: MatchConstraints): MatchConstraints {
  const { resourceRules, excludeResourceRules } = written
  if (matchesEveryName(resourceRules, DEBUG)) return written
  const writes = listPodWrites(written)
  const added = resourceRules.filter(
    (rule) => !matches(rule, DEBUG) && writes.some((each) => matches(rule, each)),
  )
  if (added.length === 0) return written
  const excluded = excludeResourceRules.filter((rule) =>
    writes.every((each) => matches(rule, each)),
  )
  return {
    ...written,
    resourceRules: [...resourceRules, ...added.map(toDebugRule)],
    excludeResourceRules: [...excludeResourceRules, ...excluded.map(toDebugRule)],
  }
}

function toDebugRule(rule: ResourceRule): ResourceRule {
  const resources = ['pods/ephemeralcontainers']
  return {
    ...rule,
    apiGroups: [''],
    apiVersions: ['v1'],
    operations: ['UPDATE'],
    resources,
    isAdded: true,
  }
}

/** Lists which of the creation and the update of a Pod the policy is about. */
function listPodWrites({ resourceRules, excludeResourceRules }: MatchConstraints): RuleTarget[] {
  return POD_WRITES.filter(
    (target) =>
      resourceRules.some((rule) => matches(rule, target)) &&
      !matchesEveryName(excludeResourceRules, target),
  )
}

function matchesEveryName(rules: readonly ResourceRule[], target: RuleTarget): boolean {
  return rules.some((rule) => matches(rule, target) && !hasNames(rule))
}

function matches(rule: ResourceRule, target: RuleTarget): boolean {
  return ruleMismatch(rule, target) === undefined
}
