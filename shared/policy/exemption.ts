import { nestFaults } from '../cel/fault.ts'
import type { Host, HostAnswer } from '../cel/types.ts'
import { withDigest } from '../image/reference.ts'
import { toPlainGlob } from '../image/spelling.ts'
import { failsOpen } from './decide.ts'
import {
  type ConditionError,
  isAskedBesidePods,
  matchException,
  type PreparedCondition,
} from './exception-conditions.ts'
import { digestIn, spellsPin, textsOf } from './exception-spellings.ts'
import { compileGlob, type Glob } from './glob.ts'
import { TAG_CALL } from './host-functions.ts'
import { listConditionDigests, listDigests } from './may-pin.ts'
import type { RequestView } from './request-view.ts'
import { isNamespace, namespaceOf } from './selector.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  type EvaluationError,
  type ImagesResult,
  isImagePolicy,
  mayApplyIn,
  type PlannedExpression,
} from './types.ts'

/** The effect of a policy's exceptions on one request. */
export type Exemption =
  | { status: 'none' }
  /** A total exception applies: the policy is not evaluated at all. */
  | { status: 'skipped'; exceptions: readonly string[]; message: string; result: 'skip' | 'pass' }
  | PartialExemption
  /** An exception of a ValidatingPolicy could not be evaluated, which is an error of the policy. */
  | EvaluationError

/** Exceptions that exempt single images or allow values; the policy is still evaluated. */
export interface PartialExemption {
  status: 'partial'
  /** Names of the exceptions that apply. */
  exceptions: readonly string[]
  /** Those with `allowedValues`, whose effect only the expressions know. */
  withValues: readonly string[]
  /** Why exceptions could not be evaluated; `removeExempt` adds to it. They have no effect. */
  unjudged: ReadonlySet<string>
  /** The CEL variable `exceptions`. */
  variable: { allowedImages: readonly string[]; allowedValues: readonly string[] }
  /** Moves the exempt images out of the matched ones, noting each one's exception. */
  removeExempt(images: MatchedImages, host: Host): RemainingImages
  /** True if an image without a digest is exempt as it is written. That needs no registry. */
  exemptsTag(image: string): boolean
  /** True if an image is exempt, assuming that the tag of a pinned image points to its digest. */
  namesImage(image: string): boolean
}

export type MatchedImages = Extract<ImagesResult, { status: 'ok' }>

export type RemainingImages = { status: 'pending' } | MatchedImages

/** The prepared exceptions of one policy, reusable across requests. */
export interface Exceptions {
  /** `now` is epoch milliseconds; `enabled` names the cluster's exceptions, all when absent. */
  about(view: RequestView, now: number, enabled?: ReadonlySet<string>): Exemption
  /** The digests that the valid exceptions spell out, and that would matter if the tag had one of them. */
  listNamedDigests(
    tag: string,
    view: RequestView,
    now: number,
    enabled?: ReadonlySet<string>,
  ): Record<'inImages' | 'inConditions', string[]>
}

/** An exception whose expressions are planned. */
interface Prepared extends CompiledException {
  conditions: readonly PreparedCondition[]
  globs: readonly Glob[]
}

/**
 * Plans a policy's exceptions. Only an exception with neither `images` nor `allowedValues` skips
 * the policy, whatever others apply; one that names images exempts just those.
 */
export function prepareExceptions(
  policy: Pick<
    CompiledPolicy,
    'exceptions' | 'kind' | 'namespace' | 'failurePolicy' | 'autogen' | 'matchConstraints'
  >,
  plan: (
    expression: CompiledException['matchConditions'][number]['expression'],
  ) => PlannedExpression,
): Exceptions {
  const all = policy.exceptions.map(
    (exception): Prepared => ({
      ...exception,
      conditions: exception.matchConditions.map(({ name, expression }) => ({
        name,
        program: plan(expression),
      })),
      globs: (exception.images ?? []).map(toPlainGlob).map(compileGlob),
    }),
  )
  const naming = all
    .map((each) => ({
      ...each,
      inImages: listDigests(each.images ?? []),
      inConditions: listConditionDigests(each),
    }))
    .filter(({ inImages, inConditions }) => inImages.length + inConditions.length > 0)
  const selectValid = <Some extends Prepared>(
    some: readonly Some[],
    { request }: RequestView,
    now: number,
    enabled?: ReadonlySet<string>,
  ) => {
    // For a cluster-wide policy, a Namespace is not inside itself.
    const isOutside = policy.namespace === undefined && isNamespace(request)
    const namespace = isOutside ? undefined : namespaceOf(request)
    return some.filter(
      (each) =>
        mayApplyIn(each, namespace) && (enabled?.has(each.name) ?? true) && !isExpired(each, now),
    )
  }
  return {
    listNamedDigests(tag, view, now, enabled) {
      const valid = selectValid(naming, view, now, enabled)
      const inImages = valid.flatMap((each) => {
        const named = each.inImages.filter((digest) => {
          const image = withDigest(tag, digest)
          return isExempt(image, { applying: [each], added: [image] }, { kind: 'pending' })
        })
        const mayApply = () =>
          each.inConditions.length > 0 || matchException(each.conditions, policy, view) === true
        return named.length > 0 && mayApply() ? named : []
      })
      return { inImages, inConditions: valid.flatMap(({ inConditions }) => inConditions) }
    },
    about(view, now, enabled) {
      const valid = selectValid(all, view, now, enabled)
      const applying: Prepared[] = []
      const errors = new Map<string, ConditionError>()
      for (const exception of valid) {
        const match = matchException(exception.conditions, policy, view)
        if (match === true) applying.push(exception)
        else if (match !== false) errors.set(exception.name, match)
      }
      if (applying.length + errors.size === 0) return { status: 'none' }
      const matches = { applying, errors, added: view.request.addedDigests ?? [] }
      if (isImagePolicy(policy)) return applyToImages(matches)
      // A template lacks what admission adds to a Pod, so an error there says nothing about the Pods.
      return applyToValidating(matches, failsOpen(policy) || isAskedBesidePods(policy, view))
    },
  }
}

interface Applying {
  applying: readonly Prepared[]
  /** The images whose digests mutate has added. */
  added: readonly string[]
}

interface Matches extends Applying {
  /** The errors of the exceptions that could not be evaluated, by their names. */
  errors: ReadonlyMap<string, ConditionError>
}

/**
 * Kyverno's rules for a ValidatingPolicy: a condition that fails follows the policy's
 * `failurePolicy`, unless another exception skips the policy, and the first exception of the
 * highest priority says what is reported.
 */
function applyToValidating(matches: Matches, ignoresErrors: boolean): Exemption {
  const { applying, errors } = matches
  const exceptions = applying.map(({ name }) => name)
  if (applying.some(skipsPolicy)) {
    const { reportResult: result } = applying.reduce((highest, each) =>
      (each.priority ?? 0) > (highest.priority ?? 0) ? each : highest,
    )
    const verb = result === 'pass' ? 'passed' : 'skipped'
    const message = `rule is ${verb} due to policy exception: ${exceptions.join(', ')}`
    return { status: 'skipped', exceptions, message, result }
  }
  if (errors.size > 0 && !ignoresErrors) {
    const texts = [...errors].map(([name, { error }]) => `exception ${name}: ${error}`)
    return {
      status: 'error',
      message: `failed to load context: ${texts.join('; ')}`,
      fault: nestFaults([...errors.values()]),
    }
  }
  // Only the expressions know what `images` exempts here.
  return { ...partial(matches), withValues: exceptions }
}

function applyToImages(matches: Matches): Exemption {
  const total = matches.applying.filter(skipsPolicy)
  return total.length > 0 ? skipped(total) : partial(matches)
}

function notApplied(exception: string, reason: string): string {
  return `exception ${exception} could not be evaluated and does not apply: ${reason}`
}

/** An exception is still valid at the instant `expiresAt`, as in Kyverno. */
export function isExpired(
  { expiresAt }: Pick<CompiledException, 'expiresAt'>,
  now: number,
): boolean {
  return expiresAt !== undefined && now > expiresAt
}

export function skipsPolicy({ images, allowedValues }: CompiledException): boolean {
  return images === undefined && allowedValues === undefined
}

function skipped(total: readonly Prepared[]): Exemption {
  const exceptions = total.map(({ name }) => name).sort()
  return {
    status: 'skipped',
    exceptions,
    message: `rule is skipped due to policy exception: ${exceptions.join(', ')}`,
    result: total.every(({ reportResult }) => reportResult === 'pass') ? 'pass' : 'skip',
  }
}

function partial(matches: Matches): PartialExemption {
  const { applying, errors } = matches
  const unjudged = new Set([...errors].map(([name, { error }]) => notApplied(name, error)))
  const merged = (field: 'images' | 'allowedValues') => [
    ...new Set(applying.flatMap((exception) => exception[field] ?? [])),
  ]
  return {
    status: 'partial',
    exceptions: applying.map(({ name }) => name).sort(),
    withValues: applying.flatMap(({ name, allowedValues }) => (allowedValues ? [name] : [])),
    variable: { allowedImages: merged('images'), allowedValues: merged('allowedValues') },
    removeExempt: (images, host) => removeExempt(images, matches, host, unjudged),
    exemptsTag: (image) => isExempt(image, matches, { kind: 'pending' }),
    namesImage: (image) => isExempt(image, matches, { kind: 'value', value: true }),
    unjudged,
  }
}

function isExempt(image: string, applying: Applying, tagAnswer: HostAnswer): boolean {
  const answer = exceptionOf(image, applying, () => tagAnswer)
  return answer.status === 'known' && answer.by !== undefined
}

/** Visits every image before deciding, so that all tags are resolved concurrently. */
function removeExempt(
  images: MatchedImages,
  applying: Applying,
  host: Host,
  unjudged: Set<string>,
): RemainingImages {
  const exempted = new Map<string, string>()
  let isPending = false
  for (const image of images.all) {
    const answer = exceptionOf(image, applying, host)
    if (answer.status === 'pending') isPending = true
    else if (answer.status === 'error') unjudged.add(answer.message)
    else if (answer.by !== undefined) exempted.set(image, answer.by)
  }
  if (isPending) return { status: 'pending' }
  const remains = (image: string) => !exempted.has(image)
  const map: Record<string, readonly string[]> = Object.create(null)
  for (const [name, list] of Object.entries(images.map)) map[name] = list.filter(remains)
  return { status: 'ok', map, all: images.all.filter(remains), exempted }
}

type Answer =
  | { status: 'known'; by: string | undefined }
  | { status: 'pending' }
  | { status: 'error'; message: string }

/**
 * The exception that exempts an image. A pinned image runs by its digest whatever its tag says, so
 * a tag pattern applies only once the registry confirms that the tag resolves to this digest.
 * Otherwise `repo:excused@sha256:…` would admit every image of the repository.
 */
function exceptionOf(image: string, { applying, added }: Applying, host: Host): Answer {
  const texts = textsOf(image)
  // An invalid reference is never exempt.
  if (texts === undefined) return { status: 'known', by: undefined }
  // A pattern such as `repo@sha256:*` is for senders who name a build, and any tag can get a digest.
  const isForImage = ({ pattern }: Glob) =>
    !pattern.includes('@') || !added.includes(image) || pattern.includes(digestIn(image))
  const find = (matches: (glob: Glob) => boolean) =>
    applying.find(({ globs }) => globs.some((glob) => isForImage(glob) && matches(glob)))?.name
  const direct = find(
    (glob) =>
      texts.direct.some((text) => glob.matches(text)) ||
      texts.pinned.some((text) => spellsPin(glob, text)) ||
      texts.both.some((text) => spellsPin(glob, text) && glob.pattern.includes(digestIn(text))),
  )
  if (direct !== undefined || !texts.isPinned) return { status: 'known', by: direct }
  const tagged = find(
    (glob) =>
      texts.tagged.some((text) => glob.matches(text)) ||
      texts.both.some((text) => spellsPin(glob, text)),
  )
  if (tagged === undefined) return { status: 'known', by: undefined }
  const answer = host({ name: TAG_CALL, args: [image] })
  switch (answer.kind) {
    case 'pending':
      return { status: 'pending' }
    case 'error':
      return { status: 'error', message: notApplied(tagged, answer.message) }
    default:
      return { status: 'known', by: answer.value === true ? tagged : undefined }
  }
}
