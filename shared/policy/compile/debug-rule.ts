import { type RuleTarget, ruleMismatch } from '../../admission/rule.ts'
import {
  findDebugReads,
  selectsByDebugContainers,
  selectsBySubresource,
} from '../analysis/debug-reads.ts'
import { listReadContainers } from '../analysis/image-volumes.ts'
import { isDefaultDeny } from '../default-deny.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { hasNames, POD_CREATION } from '../match.ts'
import {
  type CompiledPolicy,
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

/** Makes a policy about Pods that reads their ephemeral containers see each one that is added. */
export function coverDebugging(
  policy: CompiledPolicy,
  specPath: Path,
  notes: Diagnostics,
): CompiledPolicy {
  const { matchConstraints: written, variables } = policy
  if (policy.mode !== undefined || excludesDebugging(written)) return policy
  if (listPodWrites(written).length === 0) return policy
  if (isImagePolicy(policy))
    return readsDebugImages(policy) ? { ...policy, matchConstraints: addRules(written) } : policy
  if (!isValidatingKind(policy.kind)) return policy
  const reads = policy.validations.map(({ expression }) => findDebugReads(expression, variables))
  for (const [index, { canDiffer, impossible }] of reads.entries()) {
    if (!canDiffer || impossible === undefined) continue
    const message = `this validation requires ${impossible}, which an ephemeral container cannot have, so none of it applies to kubectl debug: require ${impossible} in a validation of its own`
    addNote(notes, [...specPath, 'validations', index, 'expression'], message)
  }
  const selects = selectsByDebugContainers(policy)
  const isAsked = selects || reads.some(({ canDiffer, impossible }) => canDiffer && !impossible)
  const isWritten = written.resourceRules.some((rule) => matches(rule, DEBUG))
  if (!isAsked && !isWritten) return policy
  // Under such a condition, a validation of the Pod may say which Pods can be debugged.
  const isSingledOut = selects || (isWritten && selectsBySubresource(policy))
  const validations = policy.validations.map((validation, index) => {
    const { canDiffer, impossible } = reads[index] ?? {}
    if (impossible) return { ...validation, onDebug: 'skipped' as const }
    if (canDiffer)
      return checksEachContainer(validation.expression, variables)
        ? { ...validation, onDebug: 'alone' as const }
        : validation
    // Whoever names the subresource may mean the request itself, such as who sends it.
    const isSkipped = isAsked && !isSingledOut && (!isWritten || readsOnlyPod(policy, validation))
    return isSkipped ? { ...validation, onDebug: 'skipped' as const } : validation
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
    expressions.some((each) => findDebugReads(each, variables).canDiffer) ||
    selectsByDebugContainers(policy)
  )
}

function readsOnlyPod(policy: CompiledPolicy, validation: CompiledPolicy['validations'][number]) {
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
