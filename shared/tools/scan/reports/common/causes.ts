import { counted, numberText } from '../../../../numbers.ts'
import { grouped, groupsOf, type NonEmpty } from '../../../grouped.ts'
import {
  API_SERVER,
  type ScanFinding,
  type ScanPolicy,
  type ScanReport,
  WORST_FIRST,
} from '../../report.ts'
import { getWeight } from './controls.ts'
import { createPolicyTitles, formatPlace, formatTitle } from './format.ts'
import { listFindings, type ObjectFinding } from './groups.ts'
import { mergeRepeats } from './repeats.ts'
import { type FindingStatus, getStatus, isFixable } from './summary.ts'
import { isUnrendered } from './unrendered.ts'

/** The findings of one check of a policy, or the undecided checks that need the same input. */
export interface Cause {
  status: FindingStatus
  /** Their titles. Only undecided checks can have several. */
  policies: string[]
  /** That of its most severe policy. */
  severity: string | undefined
  /** What all of its messages say. Empty if they have nothing in common. */
  message: string
  found: NonEmpty<ObjectFinding>
  fixable: number
  items: CauseItem[]
}

/** One line below a cause: an image or a missing input with its places, or else a single place. */
export interface CauseItem {
  subject: string | undefined
  found: NonEmpty<ObjectFinding>
}

/** Where a message may be split into the part that it shares with others and its own part. */
const LAST_SENTENCE = /^.*(?:\.(?= )|\S(?= \(|; ))/s
const LAST_CLAUSE = /^.*\S(?=: )/s
const LAST_WORD = /^.* /s

/** Lists the causes by verdict, then by severity, then by their number of places. */
export function listCauses(report: ScanReport): Cause[] {
  const titleOf = createPolicyTitles(report)
  const policies = new Map(report.policies.map((policy) => [policy.name, policy]))
  const all = listFindings(mergeRepeats(report), () => true)
  // Grouping by policy first spares most findings a joined key.
  const isOpen = ({ finding }: ObjectFinding) => getStatus(finding) === 'unknown'
  const groups = groupsOf(all, (each) => isOpen(each) || each.finding.policy)
    .flatMap((same) => groupsOf(same, ({ finding }) => getStatus(finding)))
    .flatMap((same) => groupsOf(same, ({ finding }) => getKey(finding)))
  const ranked = groups.map((found) => {
    const firsts = groupsOf(found, ({ finding }) => finding.policy).map(([{ finding }]) => finding)
    const [worst] = firsts
      .map(({ policy }) => policies.get(policy))
      .sort((a, b) => rank(b) - rank(a))
    const cause: Cause = {
      status: getStatus(found[0].finding),
      policies: firsts.map((finding) => formatTitle(finding, titleOf)),
      severity: worst?.severity,
      found,
      fixable: found.filter(isFixable).length,
      ...splitMessages(firsts.length > 1 ? listDistinct(found) : found),
    }
    return { cause, rank: rank(worst) }
  })
  return ranked
    .sort(
      (a, b) =>
        WORST_FIRST.indexOf(a.cause.status) - WORST_FIRST.indexOf(b.cause.status) ||
        b.rank - a.rank ||
        b.cause.found.length - a.cause.found.length,
    )
    .map(({ cause }) => cause)
}

/** The API server comes first, because no change of a policy gets an object past it. */
function rank(policy: ScanPolicy | undefined): number {
  return policy?.name === API_SERVER ? Number.MAX_SAFE_INTEGER : getWeight(policy ?? {})
}

/** Tells apart the causes of one policy, or those of all undecided checks. */
function getKey(finding: ScanFinding): string {
  const { policy, check, message, fields } = finding
  // Such a message starts with its reason, and goes on with details and a command.
  if (isUnrendered(finding)) return `${check}\n${message.split(/[.:;] /, 1)[0]}`
  if (getStatus(finding) === 'unknown') return getAdvice(message) || message
  if (policy !== API_SERVER) return check
  // One stage of the API server has many checks, which only their fields or messages tell apart.
  const field = fields[0]?.path.filter((step) => typeof step === 'string').join('.')
  return `${check}\n${field ?? message}`
}

/** The end of an undecided check's message, which says what to provide: `; give its Namespace`. */
function getAdvice(message: string): string {
  const start = message.lastIndexOf('; ')
  return start < 0 ? '' : message.slice(start)
}

/** Several policies may need the same input at the same place, which is then listed once. */
function listDistinct(found: NonEmpty<ObjectFinding>): NonEmpty<ObjectFinding> {
  const distinct = groupsOf(found, ({ object }) => object).flatMap((own) =>
    groupsOf(own, ({ finding }) => `${formatPlace(finding.place)}\n${finding.message}`).map(
      ([first]) => first,
    ),
  )
  return [found[0], ...distinct.slice(1)]
}

function splitMessages(found: NonEmpty<ObjectFinding>): Pick<Cause, 'message' | 'items'> {
  const first = found[0].finding
  const messages = new Set(found.map(({ finding }) => finding.message))
  if (messages.size === 1) return { message: first.message, items: listItems(found) }
  const prefix = findCommonPrefix(first.message, messages)
  if (getStatus(first) !== 'unknown' || isUnrendered(first)) {
    const [start = ''] = LAST_SENTENCE.exec(prefix) ?? LAST_CLAUSE.exec(prefix) ?? []
    // One message may be the whole start of the others.
    const isWhole = [...messages].every((each) => /^[:;]?( |$)/.test(each.slice(prefix.length)))
    const message = messages.has(prefix) && isWhole ? prefix : start
    return { message, items: listItems(found) }
  }
  const advice = getAdvice(first.message)
  const reason = prefix.slice(0, first.message.length - advice.length)
  const lead = LAST_WORD.exec(reason)?.[0] ?? ''
  const inputs = grouped(found, ({ finding }) => finding.message.slice(lead.length, -advice.length))
  return { message: `${lead}…${advice}`, items: toSubjects(inputs) }
}

function findCommonPrefix(first: string, texts: Iterable<string>): string {
  let prefix = first
  for (const text of texts) {
    if (text.startsWith(prefix)) continue
    let same = 0
    while (text[same] === prefix[same]) same++
    prefix = prefix.slice(0, same)
  }
  return prefix
}

/** A finding about several images is listed under each, at the places of that image. */
function listItems(found: readonly ObjectFinding[]): CauseItem[] {
  const images = new Map<string, NonEmpty<ObjectFinding>>()
  const places: CauseItem[] = []
  for (const each of found) {
    const { fields, waiver } = each.finding
    // Each suppression has a reason of its own to show.
    if (waiver || fields.length === 0 || !fields.every(({ image }) => image))
      places.push({ subject: undefined, found: [each] })
    else
      for (const own of groupsOf(fields, ({ image, place }) => `${image} ${formatPlace(place)}`)) {
        const [{ image = '', place }] = own
        const part = { ...each, finding: { ...each.finding, place, fields: own } }
        if (!images.get(image)?.push(part)) images.set(image, [part])
      }
  }
  return [...toSubjects(images), ...places]
}

function toSubjects(groups: ReadonlyMap<string, NonEmpty<ObjectFinding>>): CauseItem[] {
  return [...groups]
    .map(([subject, found]) => ({ subject, found }))
    .sort((a, b) => b.found.length - a.found.length)
}

/** What an item's message adds to that of its cause. A missing input has it as its subject. */
export function getNote({ message }: Cause, { found }: CauseItem): string {
  const own = found[0].finding.message
  return own.startsWith(message) ? own.slice(message.length).replace(/^[:;]? /, '') : ''
}

/** `14 findings, 3 with a known fix`. */
export function formatExtent({ status, found, fixable }: Cause): string {
  if (status === 'unknown') return counted(found.length, 'check')
  return (
    counted(found.length, 'finding') +
    (fixable > 0 ? `, ${numberText(fixable)} with a known fix` : '')
  )
}
