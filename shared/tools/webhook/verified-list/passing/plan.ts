import { sha256, toHex, utf8 } from '../../../../bytes.ts'
import { OLDEST_MINOR } from '../../../../cel/compile/profiles.ts'
import { type CompiledPolicy, compareTexts } from '../../../../policy/types.ts'
import { type Entry, groupIntoEntries, type Prepared } from '../../entries.ts'
import { toWebhookRules } from '../../rules.ts'
import { checksImages, getForms, mutates, type PolicySource } from '../../sources.ts'
import type { WebhookCondition, WebhookOptions } from '../../types.ts'
import { hashList } from '../list-hash.ts'
import type { VerifiedList } from '../lists.ts'
import type { Cause } from '../obstacles.ts'
import { isInAuditMode, isTooLarge, NotCopied, READS_DELETED_OBJECT } from './causes.ts'
import { countChars, fitsCost, notPassingCondition, POLICIES_CHARS } from './condition.ts'
import { describeExceptions } from './exceptions.ts'
import { type CopiedPolicy, copyPolicy, leaveToFunctions, listOwnedForms } from './policy.ts'

/** The owned objects that one webhook of ValidatingPolicies skips. */
export interface PassingList extends VerifiedList {
  /** The policies of the webhook that match Pods, ReplicaSets or Jobs. */
  members: readonly Member[]
  condition: WebhookCondition
}

export interface Member {
  source: PolicySource
  /** The policy and its autogen variants for those kinds, with only the cluster's exceptions. */
  forms: readonly CompiledPolicy[]
  copy: CopiedPolicy
  /** The copy of the policy without its exceptions. Undefined if even that cannot be made. */
  plain: CopiedPolicy | undefined
  /** Why its requests go to the functions, if they do. */
  cause: Cause | undefined
}

export interface PassingPlan {
  passing: PassingList[]
  causes: ReadonlyMap<PolicySource, Cause>
}

/**
 * Policies share a webhook only if its condition can still evaluate an object of this many items.
 */
const SHARED_ITEMS = 200

/** Exceptions may add this fraction to the length and the cost of a shared condition. */
const ROOM = 0.25

/** The items of an ordinary Pod. A policy that is too costly even for this many is not copied. */
const MIN_ITEMS = 25

/** Finds the webhooks of ValidatingPolicies that may skip the owned objects which pass them. */
export async function planPassing(
  policies: readonly Prepared[],
  { replacements, minor = OLDEST_MINOR }: WebhookOptions,
): Promise<PassingPlan> {
  const plan = { passing: [] as PassingList[], causes: new Map<PolicySource, Cause>() }
  if (replacements === undefined) return plan
  const validating = policies.filter(({ source }) => !checksImages(source) && !mutates(source))
  for (const { identity, sources, selectors } of await groupIntoEntries(validating)) {
    if (identity.failure !== 'fail') continue
    const all = sources.flatMap((source) => toMember(source, minor, replacements) ?? [])
    for (const { source, cause, copy } of all) {
      if (cause) plan.causes.set(source, cause)
      else if (copy.readsDeletedPod) plan.causes.set(source, READS_DELETED_OBJECT)
    }
    for (const members of divide(all)) {
      if (members.every(({ plain }) => plain === undefined)) continue
      const forms = members.flatMap((member) => member.forms)
      const hash = await hashList(forms, replacements.settings, forms.flatMap(describeExceptions))
      const copies = members.map(({ copy }) => copy)
      plan.passing.push({
        hash,
        policies: members.map(({ source }) => source.base),
        selectors,
        members,
        condition: notPassingCondition(hash, copies),
      })
    }
  }
  return plan
}

function toMember(
  source: PolicySource,
  minor: number,
  { exceptions: enabled, isAuditMode }: NonNullable<WebhookOptions['replacements']>,
): Member | undefined {
  const forms = listOwnedForms(source).map((form) => ({
    ...form,
    exceptions: form.exceptions.filter(({ name }) => enabled?.has(name) ?? true),
  }))
  if (forms.length === 0) return undefined
  const copyFitting = (some: readonly CompiledPolicy[]) => {
    const copy = copyPolicy(some, minor)
    if (countChars([copy]) > POLICIES_CHARS || !fitsCost([copy], MIN_ITEMS)) throw isTooLarge()
    return copy
  }
  let plain: CopiedPolicy | undefined
  try {
    if (isAuditMode) throw isInAuditMode()
    plain = copyFitting(forms.map((form) => ({ ...form, exceptions: [] })))
    const copy = forms.some(({ exceptions }) => exceptions.length > 0) ? copyFitting(forms) : plain
    return { source, forms, copy, plain, cause: undefined }
  } catch (thrown) {
    if (!(thrown instanceof NotCopied)) throw thrown
    return { source, forms, copy: leaveToFunctions(forms), plain, cause: thrown.why }
  }
}

/**
 * Splits one webhook's policies into as few groups as fit into a match condition each. They are
 * first split without their exceptions, leaving room for them. So a new exception seldom moves a
 * policy to another group, which would change the hashes and invalidate their entries.
 */
function divide(members: readonly Member[]): Member[][] {
  return pack(members, ({ plain, copy }) => plain ?? copy, 1).flatMap((part) =>
    pack(part, ({ copy }) => copy, 1 + ROOM),
  )
}

/** `stretch` is the factor by which a part may be longer and costlier than one without exceptions. */
function pack(
  members: readonly Member[],
  getCopy: (member: Member) => CopiedPolicy,
  stretch: number,
): Member[][] {
  const canShare = (part: readonly Member[]) =>
    countChars(part.map(getCopy)) <= (POLICIES_CHARS * stretch) / (1 + ROOM) &&
    fitsCost(part.map(getCopy), SHARED_ITEMS / stretch)
  if (members.length > 0 && canShare(members)) return [[...members]]
  const parts: Member[][] = []
  for (const member of members) {
    const part = parts.find((each) => canShare([...each, member]))
    if (part) part.push(member)
    else parts.push([member])
  }
  return parts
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
