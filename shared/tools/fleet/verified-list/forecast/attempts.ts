import {
  formatMark,
  MARK,
  MARK_ANNOTATION,
  type Mark,
  readMark,
} from '../../../../admission/digest-mark.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { apiHost, parseReference } from '../../../../image/reference.ts'
import { objectAt, objectsAt, withFields, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { isValidatingKind } from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { groupsOf } from '../../../grouped.ts'
import { listImages, mapImages } from '../../../pod-images.ts'
import { REQUEST_SECONDS, ROUNDS } from '../../../webhook/verified-list/twin-time.ts'
import { isGone } from '../../digest-map/resolve.ts'
import type { NativeAdmission } from '../../native/admission.ts'
import type { Fault } from '../../native/faults.ts'
import { asNextPod } from '../../native/verdict.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import type { SentPod, SentTag } from './sent-tags.ts'
import type { Call, Server } from './server.ts'

// What becomes of a Pod's tags depends on what is down. Without the functions, the map supplies all
// digests. Without a registry, it supplies those of that registry. Without a key service, mutate
// writes today's digests. The workload comes back only if each of those Pods does.

/** What the API server does with one new Pod in one kind of outage. */
export interface Attempt {
  outage: 'functions' | 'key-service' | 'registry'
  sent: SentPod
  /** The Pod that the validating webhooks get. */
  pod: ExpectedPod
  calls: readonly Call[]
  /** Those of `calls` that refuse the Pod. */
  stops: readonly Call[]
  /** If the functions hang, the API server gives up before all webhooks have failed open. */
  isTooSlow: boolean
  /** What went wrong in the policy of the digest map. */
  faults: readonly Fault[]
}

export interface Stages {
  server: Server
  /** Has only the policy of the digest map. */
  map: NativeAdmission | undefined
  isStop: (call: Call) => boolean
}

/** True if the tag's registry did not say what it points to today, nor that it is gone. */
export function isUnresolved({ current }: SentTag): boolean {
  return current === undefined || ('error' in current && !isGone(current.error))
}

/** Tries the Pod in each outage that gives it other images, as far as those are known. */
export function tryOutages(sent: SentPod, stages: Stages): Attempt[] {
  const { tags } = sent
  const first = attempt('functions', sent, stages)
  if (tags.some(isUnresolved)) return [first]
  const stored = listImages(first.pod.object)
  const isCurrent = (each: SentTag) => toCurrent(each).some((image) => stored.includes(image))
  if (tags.every(isCurrent)) return [first]
  const byRegistry = groupsOf(tags, ({ tag }) => apiHost(parseReference(tag)))
  const isMixed = byRegistry.length > 1 && first.stops.length === 0
  return [
    first,
    attempt('key-service', sent, stages, []),
    ...(isMixed ? byRegistry.map((down) => attempt('registry', sent, stages, down)) : []),
  ]
}

function toCurrent({ tag, current }: SentTag): string[] {
  return current && 'digest' in current ? [`${tag}@${current.digest}`] : []
}

/**
 * Runs the stages in the API server's order: the map's policy, the mutating webhooks, that policy
 * again, and the validating webhooks. Mutate pins the tags, except those whose registry is `down`.
 * Without that argument it does not answer. A refusal ends nothing, so that all causes are found.
 */
function attempt(
  outage: Attempt['outage'],
  sent: SentPod,
  stages: Stages,
  down?: readonly SentTag[],
): Attempt {
  const { pod: expected } = sent
  const { server, isStop } = stages
  const [user] = creatorsOf(expected.sender)
  const first = runMapFirst(expected, stages)
  const marked = first ? withMark(expected.object, readMark(first.object)) : expected.object
  const mutating = server.send('mutate', { object: marked, user })
  const answered = down ? answer(marked, sent.tags, down) : marked
  const { object, faults } = first?.finish(answered) ?? { object: answered, faults: [] }
  const follow = (other: JsonObject) => withMark(other, readMark(object))
  const pod: ExpectedPod = {
    ...expected,
    object,
    sample: expected.sample && follow(expected.sample),
    mutated: expected.mutated && follow(withDigests(expected.mutated, listImages(object))),
  }
  const validating = validate(pod, server)
  const stops = [...(down ? [] : mutating), ...validating].filter(isStop)
  const isTooSlow = !down && addTimeouts(mutating, validating) > REQUEST_SECONDS
  return { outage, sent, pod, calls: validating, stops, isTooSlow, faults }
}

/** Counts as the budget of generated webhooks does. Applied ones may be older, or edited. */
function addTimeouts(mutating: readonly Call[], validating: readonly Call[]): number {
  const getSeconds = ({ outcome, hook }: Call) =>
    outcome === 'called' && hook.failurePolicy === 'Ignore'
      ? hook.timeoutSeconds * (hook.reinvocationPolicy === 'IfNeeded' ? ROUNDS : 1)
      : 0
  const longest = Math.max(0, ...validating.map(getSeconds))
  return mutating.reduce((sum, call) => sum + getSeconds(call), longest)
}

/**
 * Runs the map's policy on the Pod as it is before any injector. An operator's Pod is known only
 * with its sidecars, so it counts as marked only if it would be with any one container alone.
 */
function runMapFirst({ origin, object, sender }: ExpectedPod, { server, map }: Stages) {
  const whole = map?.mutate(origin?.pod ?? object, sender)
  if (origin || !map || !whole || !readMark(whole.object)) return whole
  if (server.listInjectors({ object, user: creatorsOf(sender)[0] }).length === 0) return whole
  const spec = objectAt(object, 'spec')
  const alone = objectsAt(spec, 'containers').map((each) => {
    const only = withFields(spec, { containers: [each], initContainers: [], volumes: [] })
    return map.mutate({ ...object, spec: only }, sender)
  })
  return alone.find((each) => !readMark(each.object)) ?? whole
}

/** Another webhook or a LimitRange may supply what a template lacks, as a running Pod then shows. */
function validate({ object, sample, mutated, sender }: ExpectedPod, server: Server): Call[] {
  const [user] = creatorsOf(sender)
  const calls = server.send('validate', { object, user })
  const mayBeRepaired = ({ outcome, policies }: Call) =>
    outcome === 'called' && policies.some(({ kind }) => isValidatingKind(kind))
  // The running Pod may pass because of a MutatingPolicy, which `mutated` says is skipped.
  if (sample === undefined || mutated !== undefined || !calls.some(mayBeRepaired)) return calls
  const ofSample = server.send('validate', { object: asNextPod(sample, object), user })
  const listed = ofSample.filter(({ outcome }) => outcome === 'listed')
  return calls.map(
    (call) => (mayBeRepaired(call) && listed.find(({ hook }) => hook === call.hook)) || call,
  )
}

/** Does what mutate does while it reaches the registries of all tags but those in `down`. */
function answer(pod: JsonObject, tags: readonly SentTag[], down: readonly SentTag[]): JsonObject {
  const reached = tags.filter((each) => !down.includes(each))
  const pinned = reached.flatMap(toCurrent)
  const needed = down.map(({ tag }) => tag)
  const mark =
    pinned.length < reached.length
      ? { state: MARK.refused, tags: [] }
      : { state: needed.length > 0 ? MARK.needed : MARK.notNeeded, tags: needed }
  return withMark(withDigests(pod, pinned), readMark(pod) && mark)
}

/** Replaces each tag by the one of `images` that has the same tag. */
function withDigests(pod: JsonObject, images: readonly string[]): JsonObject {
  return mapImages(pod, (own) => images.find((image) => withoutDigest(image) === own) ?? own)
}

export function withMark(pod: JsonObject, mark: Mark | undefined): JsonObject {
  if (mark === undefined && readMark(pod) === undefined) return pod
  const annotations = withFields(objectAt(pod, 'metadata', 'annotations'), {
    [MARK_ANNOTATION]: mark && formatMark(mark),
  })
  return withMetadata(pod, { annotations })
}

/** The tags for the map that this form of the attempt's Pod still has without a digest. */
export function listBareTags({ sent }: Attempt, object: JsonObject): SentTag[] {
  const images = listImages(object)
  return sent.tags.filter(({ tag }) => images.includes(tag))
}
