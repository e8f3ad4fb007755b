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
  /** Its forms for those kinds, with the exceptions that the cluster has. */
  forms: readonly CompiledPolicy[]
  copy: CopiedPolicy
  /** The copy that it would have without exceptions. Undefined if it would have none. */
  plain: CopiedPolicy | undefined
  /** Why its requests go to the functions, if they do. */
  cause: Cause | undefined
}

export interface PassingPlan {
  passing: PassingList[]
  causes: ReadonlyMap<PolicySource, Cause>
}

/** Policies share a webhook for as long as it can evaluate an object with so many items. */
const SHARED_ITEMS = 200

/** Exceptions may add this share to the length and the cost of a shared condition. */
const ROOM = 0.25

/** A policy that cannot evaluate an ordinary Pod, with so many items, does not qualify. */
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
 * Divides the policies of one webhook among as few as fit. They are first divided without their
 * exceptions and with room for them, so that an added exception seldom moves a policy, which would
 * end the list.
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

/** Gives each list a webhook of its own. The first keeps the name, and the policies without a list. */
export async function splitByLists(
  entry: Entry,
  passing: readonly PassingList[],
): Promise<Entry[]> {
  const [, ...others] = passing.filter((list) => findPassingList([list], entry.sources))
  const { identity } = entry
  const { of } = identity
  if (others.length === 0 || 'policy' in of) return [entry]
  const narrow = (sources: PolicySource[]): Entry => ({
    ...entry,
    sources,
    policies: sources.map(({ base }) => base.name).sort(compareTexts),
    rules: toWebhookRules(sources.flatMap(getForms)),
  })
  const parts = others.map(async ({ members }, at): Promise<Entry> => {
    const selectors = toHex(await sha256(utf8(`part ${at + 2} ${of.selectors}`)))
    return {
      ...narrow(members.map(({ source }) => source)),
      identity: { ...identity, of: { selectors, isOnly: false } },
    }
  })
  const first = entry.sources.filter((source) => !findPassingList(others, [source]))
  return [narrow(first), ...(await Promise.all(parts))]
}
