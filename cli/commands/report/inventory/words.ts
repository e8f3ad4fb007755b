import { counted, numberText } from '#shared/numbers.ts'
import { STATES } from '#shared/tools/fleet/audit/image-states.ts'
import type {
  InventoryExclusion,
  InventoryPolicy,
} from '#shared/tools/fleet/audit/inventory/format.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'
import { formatTime } from '../html/parts.ts'
import type { Gap, History, LabelChange, Place, SeenImage, SeenState } from './types.ts'

/** `signed` is last, so that an image has that state only if no inventory says more. */
export const WORST_FIRST: readonly SeenState[] = [...STATES.toReversed(), 'signed']

export function formatState(state: SeenState | 'break-glass'): string {
  return state === 'onTrial' ? 'on trial' : state
}

export function isUnverified({ state }: { state: SeenState }): boolean {
  return state !== 'verified' && state !== 'signed'
}

export function isBreakGlass({ exclusion }: Place): boolean {
  return exclusion === 'break-glass'
}

export function ranUnderBreakGlass({ places }: SeenImage): boolean {
  return places.some(isBreakGlass)
}

/** Break-glass has a name of its own, so that nobody takes it for an excluded namespace. */
export function getLabel(place: Place): SeenState | 'break-glass' {
  return place.state === 'excluded' && isBreakGlass(place) ? 'break-glass' : place.state
}

const EXCLUDED: Readonly<Record<InventoryExclusion, string>> = {
  'break-glass': `its namespace had the label ${BREAK_GLASS_LABEL}`,
  'pod-labels': 'the webhooks leave its Pods out by their labels',
  namespace: 'the webhooks leave its namespace out',
}

/** Says why an image was let in, or what is wrong with it. */
export function explainPlace(place: Place): string {
  const { state, source, exclusion, isTagMoved, user } = place
  return [
    !(state === 'excluded' && exclusion) && explainState(place),
    exclusion && EXCLUDED[exclusion],
    user && `requested by ${user}`,
    isTagMoved && 'the exempt tag had moved to another digest',
    source === 'template' && 'the image is taken from its template',
  ]
    .filter(Boolean)
    .join('; ')
}

function explainState({ state, source, policies }: Place): string {
  const names = policies.map(({ policy }) => policy).join(', ')
  if (state === 'excluded') return 'the webhooks leave its Pods out'
  if (state === 'unknown')
    return names ? `policy ${names} could not decide` : 'it was not evaluated'
  if (state === 'failing')
    return source === 'decision'
      ? `failed policy ${names}, which did not deny`
      : `fails policy ${names}`
  const attested = source === 'decision' && policies[0]?.signers
  if (state === 'unchecked' && attested)
    return `policy ${names} verified the attestation ${attested.join(', ')}; only a run can tell whether that names a signer`
  if (state === 'unchecked')
    return names ? `policy ${names} verified no signature` : 'no policy requires a signature'
  return policies.map(explainPolicy).join('; ')
}

function explainPolicy({
  policy,
  signers,
  identities,
  exceptions,
  exceptionEnds,
}: InventoryPolicy): string {
  const withEnd = (name: string) => {
    const end = new Map(Object.entries(exceptionEnds ?? {})).get(name)
    if (end === undefined) return name
    return `${name} (${end === null ? 'without an end' : `until ${formatTime(Date.parse(end))}`})`
  }
  if (exceptions) return `exception ${exceptions.map(withEnd).join(', ')} to policy ${policy}`
  if (!signers) return `policy ${policy}`
  return `policy ${policy}, signer ${signers.join(', ')}${identities ? `: ${identities.join(', ')}` : ''}`
}

export function describeChange({ user, change }: LabelChange): string {
  return `${user} ${change} the label ${BREAK_GLASS_LABEL}`
}

export function describePods({ source, pods }: Place): string {
  if (source === 'template') return 'no Pod left'
  return pods === undefined
    ? 'admitted'
    : counted(pods, source === 'finished' ? 'finished Pod' : 'Pod')
}

/** `2026-11-30 10:00 to 10:15`, in UTC. */
export function formatPeriod(from: string, to: string): string {
  const [start, end] = [formatTime(Date.parse(from)), formatTime(Date.parse(to))]
  const day = `${formatTime(Date.parse(from), 'day')} `
  return start === end ? start : `${start} to ${end.replace(day, '')}`
}

export function describeGap({ cluster, from, to, message }: Gap): string {
  const where = [cluster, from && to && formatPeriod(from, to)].filter(Boolean).join(', ')
  return where ? `${where}: ${message}` : message
}

export function describeScope({ from, to, clusters, imageFilters }: History): string[] {
  const runs = clusters.reduce((sum, each) => sum + each.runs, 0)
  return [
    ...(from && to ? [`${formatPeriod(from, to)} UTC`] : []),
    `${counted(runs, 'run')} in ${counted(clusters.length, 'cluster')}`,
    ...(imageFilters.length > 0 ? [`only ${imageFilters.join(', ')}`] : []),
  ]
}

export function summarizeImages({ images }: History): string {
  if (images.length === 0) return 'No image was seen'
  const bypassed = images.filter(isUnverified).filter(ranUnderBreakGlass).length
  const unverified = `${numberText(images.filter(isUnverified).length)} of ${counted(images.length, 'image')} ran unverified`
  return bypassed > 0
    ? `${unverified}, ${numberText(bypassed)} of them under break-glass`
    : unverified
}
