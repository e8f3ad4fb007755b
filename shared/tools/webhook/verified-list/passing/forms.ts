import { type Token, tokenize } from '../../../../cel/compile/parse/lexer.ts'
import type { CopyablePolicy } from '../../../../policy/analysis/members.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { groupsOf } from '../../../grouped.ts'
import { splitOffExcuses } from '../../../migrated-excuses.ts'
import { getForms, type PolicySource } from '../../sources.ts'
import { PODS } from '../../workloads.ts'
import * as causes from './causes.ts'
import { compileFor } from './compile.ts'
import { evaluateForDeletion } from './deletions.ts'
import { type Action, IS_POD, listActions } from './requests.ts'
import { and, reads } from './text.ts'
import { listExcuses, testUpdate, type UpdateTests } from './updates.ts'
import { copyValidations } from './validations.ts'

/** A policy or one of its autogen variants, translated without its exceptions. */
export interface CopiedForm {
  form: CompiledPolicy
  updates: readonly (UpdateTests & { actions: readonly Action[] })[]
  /** The actions for which the condition may evaluate `passes`. */
  evaluated: readonly Action[]
  /** CEL that is true if the validations admit the request. */
  passes: string
  mayDelete: boolean
  isForPods: boolean
  /** The policy may end in an error for the deletion of a Pod, which therefore goes to the functions. */
  readsDeletedPod: boolean
}

/** Lists the policy and its autogen variants, as far as they match Pods, ReplicaSets or Jobs. */
export function listOwnedForms(source: PolicySource): CompiledPolicy[] {
  return getForms(source).filter((form) => listActions(form).length > 0)
}

/** Copies a form for an API server of this version. Throws `NotCopied`. */
export function copyForm(form: CopyablePolicy, minor: number, split = splitOffExcuses): CopiedForm {
  const { namespace, matchConstraints } = form
  if (namespace !== undefined && !selectsAll(matchConstraints.namespaceSelector))
    throw causes.selectsNamespaceLabels()
  const actions = listActions(form)
  const updates = groupsOf(
    actions
      .filter(({ operation }) => operation === 'UPDATE')
      .map((action) => ({ action, tests: testUpdate(form, action) })),
    ({ tests }) => `${and(...listExcuses(tests))} ${tests.isExact}`,
  ).map((same) => ({ ...same[0].tests, actions: same.map(({ action }) => action) }))
  const unevaluated = updates.flatMap((each) => (each.isExact ? [] : each.actions))
  const deletions = actions.filter(({ operation }) => operation === 'DELETE')
  const mayDelete = deletions.length > 0
  const validations = copyValidations(form, split)
  // If the policy may end in an error for a deletion, deletions go to the functions. Their message
  // names the policy, and the API server's error would not.
  const readsObject = mayDelete && evaluateForDeletion(compileFor(minor, validations)).readsObject
  return {
    form,
    updates,
    evaluated: actions.filter((action) => !unevaluated.includes(action)),
    passes: readsObject ? and("(request.operation != 'DELETE')", validations) : validations,
    mayDelete,
    isForPods: actions.every(({ workload }) => workload === PODS),
    readsDeletedPod: readsObject && deletions.some(({ workload }) => workload === PODS),
  }
}

/** The condition binds this variable to `POD_OR_TEMPLATE`. */
export const POD = 'podOrTemplate'

export const POD_OR_TEMPLATE = `dyn(${IS_POD} ? object : object.?spec.?template.orValue({}))`

const TEMPLATE = 'object.spec.template'

/**
 * Writes the validations of a policy and of its autogen variant once. With `object` for `POD`, the
 * result is the text of the first, and with `object.spec.template` that of the second. Undefined if
 * they differ in anything else.
 */
export function mergeForms(forPods: CopiedForm, variant: CopiedForm): string | undefined {
  // A deletion has no template, and that is an error in other places than a missing Pod is.
  if (!forPods.isForPods || variant.mayDelete || reads(forPods.passes, POD)) return undefined
  if (variant.evaluated.some(({ workload }) => workload === PODS)) return undefined
  const [start = '', ...pieces] = splitAtObject(forPods.passes)
  if (!variant.passes.startsWith(start)) return undefined
  let [merged, at] = [start, start.length]
  for (const piece of pieces) {
    const root = [TEMPLATE, 'object'].find((each) => variant.passes.startsWith(each + piece, at))
    if (root === undefined) return undefined
    merged += (root === TEMPLATE ? POD : root) + piece
    at += root.length + piece.length
  }
  return at === variant.passes.length ? merged : undefined
}

/** Returns the texts before, between and after the places that read the variable `object`. */
function splitAtObject(source: string): string[] {
  const isObject = ({ start, end }: Token, at: number, all: readonly Token[]) =>
    source.slice(start, end) === 'object' && all[at - 1]?.kind !== '.' && !isOptional(all, at)
  const found = tokenize(source).filter(isObject)
  const ends = [0, ...found.map(({ end }) => end)]
  return ends.map((end, at) => source.slice(end, found[at]?.start))
}

/** True for the name in `.?name`. */
function isOptional(tokens: readonly Token[], at: number): boolean {
  return tokens[at - 1]?.kind === '?' && tokens[at - 2]?.kind === '.'
}
