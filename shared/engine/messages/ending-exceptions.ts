import type { AdmissionRequest } from '../../admission/types.ts'
import type { Host } from '../../cel/types.ts'
import { stringAt } from '../../json/fields.ts'
import { endsSoon } from '../../limits/exceptions.ts'
import { evaluate } from '../../policy/evaluate.ts'
import type { Exemption } from '../../policy/exemption.ts'
import { getImages } from '../../policy/images.ts'
import { matchConditions } from '../../policy/match-conditions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { compareTexts, isImagePolicy } from '../../policy/types.ts'
import type { EngineRun, SelectedPolicies } from '../instance.ts'
import type { EngineDecision } from '../types.ts'
import type { EndedException } from './ended-exceptions.ts'

type Setting = Pick<EngineRun, 'call' | 'instance'>
type Views = Omit<SelectedPolicies, 'policies'>

/** A warning is worth no call, so whatever would need one stays undecided. */
const NO_CALLS: Host = () => ({ kind: 'pending' })

/**
 * Warns of each exception that exempts the request's object and ends soon. The text names no policy:
 * every webhook then gives the same one, and the API server passes equal warnings on once.
 */
export function withEndingWarnings(
  decision: EngineDecision,
  selected: readonly SelectedPolicies[],
  request: AdmissionRequest,
  run: Setting,
): EngineDecision {
  const ending = selected.flatMap(({ policies, ...views }) =>
    policies.flatMap((each) => listEndingExceptions(each, views, run)),
  )
  const warnings = new Set(ending.map((each) => describeEnding(each, nameObject(request))))
  return { ...decision, warnings: [...decision.warnings, ...warnings] }
}

/** Mutating webhooks get no generated name yet, and have to give the same text. */
export function nameObject({ kind, object }: AdmissionRequest): string {
  const prefix = stringAt(object, 'metadata', 'generateName')
  return `${kind.kind} ${prefix ? `${prefix}*` : stringAt(object, 'metadata', 'name')}`
}

export function describeEnding({ name, expiresAt }: EndedException, exempt: string): string {
  const time = new Date(expiresAt).toISOString().replace('.000Z', 'Z')
  return `exception ${name} expires at ${time} and exempts ${exempt}: make it pass without the exception by then, or ask for an extension`
}

/**
 * Lists the exceptions of a policy that end soon, and that no later one replaces for this object. It
 * takes them away in the order in which they end, and puts one back if something is lost without it.
 */
export function listEndingExceptions(
  prepared: PreparedPolicy,
  views: Views,
  { call, instance }: Setting,
): EndedException[] {
  const { exceptions, policy } = prepared
  if (exceptions === undefined) return []
  const now = instance.options.now()
  const enabled = policy.exceptions.filter(({ name }) => call.exceptions?.has(name) ?? true)
  const ending = enabled.flatMap(({ name, expiresAt }) =>
    expiresAt !== undefined && endsSoon(expiresAt, now) ? { name, expiresAt } : [],
  )
  const about = (names: Iterable<string>) => exceptions.about(views.view, now, new Set(names))
  if (ending.length === 0 || about(ending.map(({ name }) => name)).status === 'none') return []
  ending.sort((a, b) => a.expiresAt - b.expiresAt || compareTexts(a.name, b.name))
  const others = new Set(enabled.map(({ name }) => name))
  return ending.filter(({ name }) => {
    const own = about([name])
    if (!('exceptions' in own) || own.exceptions.length === 0) return false
    others.delete(name)
    const isNeeded = isLost(own, about(others), prepared, views)
    if (isNeeded) others.add(name)
    return isNeeded
  })
}

/** True if the policy may fail something that `own` exempts, once only `rest` is left. */
function isLost(own: Exemption, rest: Exemption, prepared: PreparedPolicy, views: Views): boolean {
  if (rest.status === 'skipped') return false
  const { view, pinned = view } = views
  const left = rest.status === 'partial' ? rest : undefined
  const isMatched = (of: RequestView) =>
    matchConditions(prepared, of, NO_CALLS, left).status !== 'unmatched'
  // A condition may skip an update, but not the Pods that are created later.
  if (!isMatched(view) && !(view.update && isMatched(toCreation(view)))) return false
  const mayFail = () =>
    prepared.mutations.length > 0 || evaluate(prepared, pinned, NO_CALLS, left).status !== 'pass'
  if (!isImagePolicy(prepared.policy)) return !isWithin(own, rest) && mayFail()
  const images = getImages(prepared, pinned)
  if (images.status === 'error') return true
  if (images.all.some((image) => exempts(own, image) && !exempts(rest, image))) return true
  // Allowed values, and a policy that reads the object itself, are about more than the images.
  const isOnlyImages = own.status === 'partial' && own.withValues.length === 0
  return !isOnlyImages && !isWithin(own, rest) && mayFail()
}

function exempts(exemption: Exemption, image: string): boolean {
  return exemption.status === 'partial'
    ? exemption.namesImage(image)
    : exemption.status === 'skipped'
}

/** True if `rest` gives the expressions all images and values that `own` gives them. */
function isWithin(own: Exemption, rest: Exemption): boolean {
  if (own.status !== 'partial' || rest.status !== 'partial') return false
  return (['allowedImages', 'allowedValues'] as const).every((list) =>
    own.variable[list].every((each) => rest.variable[list].includes(each)),
  )
}

function toCreation(view: RequestView): RequestView {
  return createView({ ...view.request, operation: 'CREATE', oldObject: null }, view)
}
