import type { Node } from '../../../../cel/ast.ts'
import { compile } from '../../../../cel/compile/compile.ts'
import { NEWEST_MINOR } from '../../../../cel/compile/profiles.ts'
import type { CopyablePolicy } from '../../../../policy/analysis/members.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import { getAdmissionEnvironment, getPlanner } from '../../../apiserver/expressions/compile.ts'
import { groupsOf } from '../../../grouped.ts'
import { getForms, type PolicySource } from '../../sources.ts'
import { PODS } from '../../workloads.ts'
import * as causes from './causes.ts'
import { evaluateForDeletion } from './deletions.ts'
import { addExceptions } from './exceptions.ts'
import { listReads, type Read } from './reads.ts'
import { listActions, matchActions } from './requests.ts'
import { and, FALSE, not, or } from './text.ts'
import { testUpdate } from './updates.ts'
import { copyValidations } from './validations.ts'

/**
 * A policy translated into CEL terms for a match condition. It admits a request if all are true.
 */
export interface CopiedPolicy {
  key: string
  /** These parts cost the same for every object. */
  fixed: readonly string[]
  /** These evaluate the policy. At most one of them applies to a request. */
  verdicts: readonly { text: string; ast: Node }[]
  /** The cost of the verdicts depends on the size of these parts of a request. */
  reads: readonly Read[]
  /** The policy may end in an error for the deletion of a Pod, which therefore goes to the functions. */
  readsDeletedPod: boolean
}

/** Lists the policy and its autogen variants, as far as they match Pods, ReplicaSets or Jobs. */
export function listOwnedForms(source: PolicySource): CompiledPolicy[] {
  return getForms(source).filter((form) => listActions(form).length > 0)
}

/** Copies the forms of one policy for an API server of this version. Throws `NotCopied`. */
export function copyPolicy(forms: readonly CopyablePolicy[], minor: number): CopiedPolicy {
  const copies = forms.map((form) => copyForm(form, minor))
  const verdicts = copies.map(({ verdict }) => ({ text: verdict, ast: compileFor(minor, verdict) }))
  return {
    key: getKey(forms),
    readsDeletedPod: copies.some(({ readsDeletedPod }) => readsDeletedPod),
    fixed: copies.flatMap(({ fixed }) => fixed),
    verdicts,
    reads: verdicts.flatMap(({ ast }) => listReads(ast)),
  }
}

function getKey([form]: readonly CompiledPolicy[]): string {
  return form ? policyKey(form) : ''
}

function copyForm(form: CopyablePolicy, minor: number) {
  const { namespace, matchConstraints, validationActions } = form
  if (!validationActions.includes('Deny')) throw causes.onlyAudits()
  if (namespace !== undefined && !selectsAll(matchConstraints.namespaceSelector))
    throw causes.selectsNamespaceLabels()
  const actions = listActions(form)
  const updates = groupsOf(
    actions
      .filter(({ operation }) => operation === 'UPDATE')
      .map((action) => ({ action, ...testUpdate(form, action) })),
    ({ isExcused, isEvaluated }) => `${isExcused} ${isEvaluated}`,
  ).map((same) => ({ ...same[0], actions: same.map(({ action }) => action) }))
  const unevaluated = updates.flatMap((each) => (each.isEvaluated === FALSE ? each.actions : []))
  const evaluated = actions.filter((action) => !unevaluated.includes(action))
  const excused = updates
    .filter(({ isEvaluated }) => isEvaluated !== FALSE)
    .map((each) => and(matchActions(form, each.actions), each.isExcused))
  const deletions = actions.filter(({ operation }) => operation === 'DELETE')
  const mayDelete = deletions.length > 0
  const validations = copyValidations(form)
  // If the policy may end in an error for a deletion, deletions go to the functions. Their message
  // names the policy, and the API server's error would not.
  const readsObject = mayDelete && evaluateForDeletion(compileFor(minor, validations)).readsObject
  const guarded = readsObject ? and("(request.operation != 'DELETE')", validations) : validations
  const passes = addExceptions(guarded, form, mayDelete)
  return {
    readsDeletedPod: readsObject && deletions.some(({ workload }) => workload === PODS),
    fixed: updates.map((each) =>
      or(not(matchActions(form, each.actions)), each.isExcused, each.isEvaluated),
    ),
    verdict: or(not(matchActions(form, evaluated)), ...excused, passes),
  }
}

/**
 * Returns a placeholder for a policy that cannot be copied. It is false for every request that the
 * policy matches, so those go to the functions.
 */
export function leaveToFunctions(forms: readonly CompiledPolicy[]): CopiedPolicy {
  const fixed = forms.map((form) => not(matchActions(form, listActions(form))))
  return { key: getKey(forms), fixed, verdicts: [], reads: [], readsDeletedPod: false }
}

/** The full condition nests each term this much deeper, which counts towards the parser's limit. */
const NESTING = 12

function compileFor(minor: number, text: string): Node {
  const source = `[''].all(action, ${'('.repeat(NESTING)}${text} && true${')'.repeat(NESTING)})`
  const attempt = (each: number) => compile(source, getAdmissionEnvironment(each, 'check', false))
  const compiled = attempt(minor)
  if (compiled.ok) {
    // The API server evaluates constant subexpressions in advance, such as an inlined variable, so
    // planning can fail too.
    const planned = getPlanner(minor)(compiled.checked)
    if (!planned.ok) throw causes.doesNotCompile(planned.message)
    return compiled.checked.ast
  }
  const newest = attempt(NEWEST_MINOR)
  const [issue] = newest.ok ? [] : newest.issues
  if (issue?.kind === 'limit') throw causes.isTooLarge()
  if (issue) throw causes.doesNotCompile(issue.message.replace(" (in container '')", ''))
  let first = minor + 1
  while (!attempt(first).ok) first++
  throw causes.needsVersion(first)
}
