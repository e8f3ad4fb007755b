import { sha256, toHex, utf8 } from '../../../../bytes.ts'
import { OLDEST_MINOR } from '../../../../cel/compile/profiles.ts'
import { CEL_MAX_EXPRESSION_CHARS } from '../../../../limits/cel.ts'
import { type CompiledPolicy, compareTexts } from '../../../../policy/types.ts'
import { escapeDollars } from '../../../substitution.ts'
import { estimateCompileMs, MAX_COMPILE_MS } from '../../compile-time.ts'
import { type Entry, groupIntoEntries, type Prepared } from '../../entries.ts'
import { type AddedDigests, findAddedDigests } from '../../pinning-policies.ts'
import { toWebhookRules } from '../../rules.ts'
import { checksImages, getForms, mutates, type PolicySource } from '../../sources.ts'
import type { WebhookOptions } from '../../types.ts'
import { hashList } from '../list-hash.ts'
import type { VerifiedList } from '../lists.ts'
import type { Cause } from '../obstacles.ts'
import { isInAuditMode, isTooLarge, NotCopied, READS_DELETED_OBJECT } from './causes.ts'
import { formatPasses, formatPassingTerms, type PassingTerms } from './condition.ts'
import { describeExceptions } from './exceptions.ts'
import { copyForm, listOwnedForms } from './forms.ts'
import { type Grouped, groupForHashes } from './hash-groups.ts'
import { fitsCost, formatFits, MAX_ITEMS } from './items.ts'
import { pack } from './pack.ts'
import { type CopiedPolicy, copyPolicy, leaveToFunctions } from './policy.ts'

/** The owned objects that one webhook of ValidatingPolicies skips. */
export interface PassingList extends VerifiedList {
  /** The policies of the webhook that match Pods, ReplicaSets or Jobs. */
  members: readonly Member[]
  /** The forms that the hash covers. If they are too long for one webhook, several ask for it. */
  hashed: readonly CompiledPolicy[]
  terms: PassingTerms
}

export interface Member extends Grouped {
  source: PolicySource
  /** The policy and its autogen variants for those kinds, with only the cluster's exceptions. */
  forms: readonly CompiledPolicy[]
  copy: CopiedPolicy
  /** True if it can be copied, at least without its exceptions. */
  isCopyable: boolean
  /** Why its requests go to the functions, if they do. */
  cause: Cause | undefined
}

export interface PassingPlan {
  passing: PassingList[]
  causes: ReadonlyMap<PolicySource, Cause>
}

/** The limits of one condition, beside its length. */
interface Limits {
  /** The time to compile it. */
  ms: number
  /** The items of an object that it must be able to evaluate. */
  items: number
}

/** Each further webhook costs a call, so policies share one until it is slow to compile. */
const SHARED: Limits = { ms: 2000, items: 100 }

/** A policy is not copied if it takes half of the budget, or is too costly for an ordinary Pod. */
const ALONE: Limits = { ms: MAX_COMPILE_MS / 2, items: 25 }

/** The room for the start of a condition, apart from the hashes of exceptions. */
const START_CHARS = 2000

/** Finds the webhooks of ValidatingPolicies that may skip the owned objects which pass them. */
export async function planPassing(
  policies: readonly Prepared[],
  options: WebhookOptions,
): Promise<PassingPlan> {
  const { replacements, minor = OLDEST_MINOR } = options
  const plan = { passing: [] as PassingList[], causes: new Map<PolicySource, Cause>() }
  if (replacements === undefined) return plan
  const added = findAddedDigests(
    policies.map(({ source }) => source),
    options,
  )
  const validating = policies.filter(({ source }) => !checksImages(source) && !mutates(source))
  for (const { identity, sources, selectors } of await groupIntoEntries(validating)) {
    if (identity.failure !== 'fail') continue
    const all = sources.flatMap((source) => toCandidate(source, minor, replacements) ?? [])
    for (const group of groupForHashes(all, minor)) {
      const hashed = group.flatMap(({ forms }) => forms)
      const assumptions = hashed.flatMap(describeExceptions)
      const hash = await hashList(hashed, replacements.settings, assumptions)
      const fits = (copies: readonly CopiedPolicy[], limits: Limits) =>
        fitsLimits(copies, limits, CEL_MAX_EXPRESSION_CHARS - START_CHARS - hash.length)
      const copied = group.map((each) =>
        toMember(each, minor, added, (copy) => fits([copy], ALONE)),
      )
      for (const { source, cause, copy } of copied) {
        if (cause) plan.causes.set(source, cause)
        else if (copy.readsDeletedPod) plan.causes.set(source, READS_DELETED_OBJECT)
      }
      for (const members of pack(copied, (part) => fits(part.map(getCopy), SHARED))) {
        if (!members.some(({ isCopyable }) => isCopyable)) continue
        const policies = members.map(({ source }) => source.base)
        const terms = formatPassingTerms(members.map(getCopy))
        plan.passing.push({ hash, hashed, policies, selectors, members, terms })
      }
    }
  }
  return plan
}

const getCopy = ({ copy }: Member) => copy

function fitsLimits(copies: readonly CopiedPolicy[], { ms, items }: Limits, chars: number) {
  const passes = escapeDollars(formatPasses(copies, formatFits(copies, MAX_ITEMS)))
  return passes.length <= chars && estimateCompileMs(passes) <= ms && fitsCost(copies, items)
}

type Candidate = Omit<Member, 'copy' | 'isCopyable'>

function toCandidate(
  source: PolicySource,
  minor: number,
  { exceptions: enabled, isAuditMode }: NonNullable<WebhookOptions['replacements']>,
): Candidate | undefined {
  const forms = listOwnedForms(source).map((form) => ({
    ...form,
    exceptions: form.exceptions.filter(({ name }) => enabled?.has(name) ?? true),
  }))
  if (forms.length === 0) return undefined
  const { result, cause } = attempt(() => {
    if (isAuditMode) throw isInAuditMode()
    return forms.map((form) => copyForm(form, minor))
  })
  return { source, forms, copies: result, cause }
}

function toMember(
  candidate: Candidate,
  minor: number,
  added: AddedDigests | undefined,
  fits: (copy: CopiedPolicy) => boolean,
): Member {
  const { forms, copies } = candidate
  const left = { ...candidate, copy: leaveToFunctions(forms), isCopyable: false }
  if (copies === undefined) return left
  const copyFitting = (some: typeof copies) =>
    attempt(() => {
      const copy = copyPolicy(some, minor, added)
      if (!fits(copy)) throw isTooLarge()
      return copy
    })
  const whole = copyFitting(copies)
  if (whole.result) return { ...candidate, copy: whole.result, isCopyable: true }
  const plain = copyFitting(
    copies.map((each) => ({ ...each, form: { ...each.form, exceptions: [] } })),
  )
  return { ...left, isCopyable: plain.cause === undefined, cause: plain.cause ?? whole.cause }
}

function attempt<Result>(copy: () => Result): { result?: Result; cause: Cause | undefined } {
  try {
    return { result: copy(), cause: undefined }
  } catch (thrown) {
    if (!(thrown instanceof NotCopied)) throw thrown
    return { cause: thrown.why }
  }
}

/** The list that the webhook of these policies asks for. */
export function findPassingList(
  passing: readonly PassingList[],
  sources: readonly PolicySource[],
): PassingList | undefined {
  return passing.find(({ members }) => members.some(({ source }) => sources.includes(source)))
}

/**
 * Splits a webhook so that each list has its own. The first webhook keeps the original name, and
 * also gets the policies that match no owned object. The policies that are in no list get another
 * one, because no condition would send their requests to the functions.
 */
export async function splitByLists(
  entry: Entry,
  passing: readonly PassingList[],
): Promise<Entry[]> {
  const lists = passing.filter((list) => findPassingList([list], entry.sources))
  const { identity } = entry
  const { of } = identity
  if (lists.length === 0 || 'policy' in of) return [entry]
  const listed = lists.map(({ members }) => members.map(({ source }) => source))
  const unlisted = entry.sources.filter(
    (source) => !findPassingList(lists, [source]) && listOwnedForms(source).length > 0,
  )
  const others = [...listed.slice(1), unlisted].filter(({ length }) => length > 0)
  if (others.length === 0) return [entry]
  const narrow = (sources: PolicySource[]): Entry => ({
    ...entry,
    sources,
    policies: sources.map(({ base }) => base.name).sort(compareTexts),
    rules: toWebhookRules(sources.flatMap(getForms)),
  })
  const parts = others.map(async (sources, at): Promise<Entry> => {
    const selectors = toHex(await sha256(utf8(`part ${at + 2} ${of.selectors}`)))
    return { ...narrow(sources), identity: { ...identity, of: { selectors, isOnly: false } } }
  })
  const first = entry.sources.filter((source) => !others.some((each) => each.includes(source)))
  return [narrow(first), ...(await Promise.all(parts))]
}
