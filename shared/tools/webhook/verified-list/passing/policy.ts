import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import type { AddedDigests } from '../../pinning-policies.ts'
import { PODS } from '../../workloads.ts'
import { compileFor } from './compile.ts'
import { type CopiedException, copyExceptions, formatMatches } from './exceptions.ts'
import { type CopiedForm, mergeForms } from './forms.ts'
import type { Costly } from './items.ts'
import { listReads } from './reads.ts'
import { listActions, matchActions } from './requests.ts'
import { compareExceptionSpellings, comparePolicySpellings } from './spellings.ts'
import { and, FALSE, not, or, TRUE } from './text.ts'
import { listExcuses } from './updates.ts'

/** A policy translated into CEL terms for a match condition. */
export interface CopiedPolicy extends Costly {
  key: string
  demands: readonly Demand[]
  /** At most one of them applies to a request. */
  verdicts: readonly Verdict[]
  /** The policy may end in an error for the deletion of a Pod, which therefore goes to the functions. */
  readsDeletedPod: boolean
}

/** A request for which `matches` is true goes to the functions, unless all of `terms` are true. */
export interface Demand {
  matches: string
  terms: readonly string[]
  /** It is also enough that `IS_NEVER_EXCUSED` is true, since a verdict then decides. */
  hasVerdict: boolean
}

export interface Verdict {
  /** True if the policy does not match the request, or the update is excused. */
  isSkipped: string
  exceptions: readonly CopiedException[]
  passes: string
}

/** Joins the forms of one policy, for an API server of this version. Throws `NotCopied`. */
export function copyPolicy(
  forms: readonly CopiedForm[],
  minor: number,
  added: AddedDigests | undefined,
): CopiedPolicy {
  const forPods = forms.find(({ evaluated }) => evaluated.some(({ workload }) => workload === PODS))
  const ofPolicy = added && forPods ? comparePolicySpellings(forPods.form, added) : TRUE
  const ofExceptions = added && forPods ? compareExceptionSpellings(forPods.form, added) : TRUE
  const comparisons = [ofPolicy, ofExceptions]
    .filter((each) => each !== TRUE)
    .map((each) => compileFor(minor, each))
  const validations = forms.map(({ passes }) => compileFor(minor, passes))
  const verdicts = mergeVerdicts(forms, forms.map(toVerdict))
  const { matches } = formatMatches(verdicts.map(({ exceptions }) => exceptions))
  const exceptions = matches === undefined ? [] : [compileFor(minor, `size(${matches}) > 0`)]
  return {
    key: getKey(forms.map(({ form }) => form)),
    demands: [
      ...forms.flatMap(({ form, updates }) =>
        updates.map((each) => ({
          matches: matchActions(form, each.actions),
          terms: listExcuses(each),
          hasVerdict: each.isExact,
        })),
      ),
      ...(forPods && ofExceptions !== TRUE
        ? [
            {
              matches: matchActions(forPods.form, forPods.evaluated),
              terms: [ofExceptions],
              hasVerdict: false,
            },
          ]
        : []),
    ],
    // An exempt Pod comes back whatever the policy would make of its names.
    verdicts: verdicts.map((each) => ({ ...each, passes: and(ofPolicy, each.passes) })),
    steps: [validations, exceptions, ...comparisons.map((each) => [each])],
    reads: [...validations, ...exceptions, ...comparisons].flatMap(listReads),
    readsDeletedPod: forms.some(({ readsDeletedPod }) => readsDeletedPod),
  }
}

function toVerdict(copy: CopiedForm): Verdict {
  const { form, updates, evaluated, passes } = copy
  const excused = updates
    .filter(({ isExact }) => isExact)
    .map((each) => and(matchActions(form, each.actions), ...listExcuses(each)))
  return {
    isSkipped: or(not(matchActions(form, evaluated)), ...excused),
    exceptions: copyExceptions(copy),
    passes,
  }
}

/** Makes one verdict of those for Pods and for their templates, if they say the same. */
function mergeVerdicts(forms: readonly CopiedForm[], verdicts: Verdict[]): Verdict[] {
  const [[forPods, variant], [one, other, ...more]] = [forms, verdicts]
  if (!forPods || !variant || !one || !other) return verdicts
  const passes = mergeForms(forPods, variant)
  const isSame = JSON.stringify(one.exceptions) === JSON.stringify(other.exceptions)
  if (passes === undefined || !isSame) return verdicts
  return [{ ...one, isSkipped: and(one.isSkipped, other.isSkipped), passes }, ...more]
}

function getKey([form]: readonly CompiledPolicy[]): string {
  return form ? policyKey(form) : ''
}

/**
 * Returns a placeholder for a policy that cannot be copied. It is false for every request that the
 * policy matches, so those go to the functions.
 */
export function leaveToFunctions(forms: readonly CompiledPolicy[]): CopiedPolicy {
  const demands = forms.map((form) => ({
    matches: matchActions(form, listActions(form)),
    terms: [FALSE],
    hasVerdict: false,
  }))
  return { key: getKey(forms), demands, verdicts: [], steps: [], reads: [], readsDeletedPod: false }
}
