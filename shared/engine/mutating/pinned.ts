import { applyPatch } from '../../admission/patch.ts'
import { isPinned } from '../../image/pin.ts'
import { isReference, parseReference } from '../../image/reference.ts'
import { isJsonEqual, type JsonObject } from '../../json.ts'
import { listContainerImages } from '../../policy/mutation/rewrites.ts'
import { outsideNeeds } from '../../policy/outside.ts'
import { everyExpression, type PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { truncate } from '../../truncate.ts'
import { type Finding, finding } from '../finding.ts'
import type { EngineRun } from '../instance.ts'
import { runPolicy } from './policy.ts'

// A template is mutated and pinned, and then its Pods are mutated again with the pinned images.
// This file simulates that second round for the command line, with a made-up digest.

const DIGEST = `sha256:${'0'.repeat(64)}`

/** The maximum length of an image or an error that a message quotes. */
const MAX_QUOTED_CHARS = 200

interface Simulation {
  policies: readonly PreparedPolicy[]
  view: RequestView
  run: EngineRun
}

/** The policy that spoils an image, and what it does to it. */
interface Culprit {
  prepared: PreparedPolicy
  effect: string
}

/**
 * Marks the policy that breaks an image once it is pinned. `mutated` is what the policies have made
 * of the request's object.
 */
export async function markBrokenPins(
  findings: Finding[],
  mutated: JsonObject,
  simulation: Simulation,
): Promise<void> {
  if (findings.some(({ status }) => status === 'error')) return
  const all = [...(await selectEarlier(simulation)), ...simulation.policies]
  // The digest is made up, so policies that call a registry cannot be tried.
  const tried = { ...simulation, policies: all.filter(({ policy }) => !needs(policy, 'image.')) }
  const sent = simulation.view.request.object ?? {}
  // The unmutated object is tried too, since a template that was stored before the policies existed
  // is pinned without their changes.
  const culprit =
    (await findCulprit(mutated, true, tried)) ??
    (isJsonEqual(sent, mutated) ? undefined : await findCulprit(sent, false, tried))
  if (culprit === undefined) return
  const { prepared, effect } = culprit
  const own = findings.find((each) => each.prepared === prepared)
  if (own) own.breaksPin = effect
  else findings.push({ ...finding(prepared, 'skip', 'it does not match'), breaksPin: effect })
}

/**
 * Selects the policies of earlier webhooks, since they also see the pinned images in the Pods.
 * Policies that make external calls are left out.
 */
async function selectEarlier({
  policies: [first],
  view,
  run,
}: Simulation): Promise<PreparedPolicy[]> {
  if (first === undefined) return []
  const all = await run.instance.select(view.request, { ...run.call, policies: [] })
  return all.filter(
    ({ policy }) => policy.name < first.policy.name && outsideNeeds(policy).length === 0,
  )
}

function needs(policy: PreparedPolicy['policy'], host: string): boolean {
  return everyExpression(policy).some((each) => each.needs.some((need) => need.startsWith(host)))
}

/** Runs the policies on the pinned object. With `isFinal`, no image may become another. */
async function findCulprit(
  start: JsonObject,
  isFinal: boolean,
  { policies, view, run }: Simulation,
): Promise<Culprit | undefined> {
  const images = listImages(view, start).filter(({ image }) => isReference(image))
  if (images.length === 0) return undefined
  const patches = images
    .filter(({ image }) => !isPinned(image))
    .map(({ image, pointer: path }) => ({
      op: 'replace' as const,
      path,
      value: `${image}@${DIGEST}`,
    }))
  const pinned = applyPatch(start, patches)
  const send = (object: JsonObject) => createView({ ...view.request, object }, view)
  const resent = send(pinned)
  let object = pinned
  let culprit: Culprit | undefined
  for (const prepared of policies) {
    const result = await runPolicy(prepared, object, resent, run)
    if (result.finding?.status === 'error') {
      const unpinned = await runPolicy(prepared, start, send(start), run)
      if (unpinned.finding?.status === 'error' || run.resolver.isInconclusive) continue
      return { prepared, effect: `fails on a pinned image: ${shorten(result.finding.message)}` }
    }
    object = result.object
    // What a policy has read from the cluster may be a Secret.
    const mayQuote = !policies.some(({ policy }) => needs(policy, 'resource'))
    const effect = describeDamage(view, pinned, object, { isFinal, mayQuote })
    // A later policy may set the image right again.
    culprit = effect === undefined ? undefined : (culprit ?? { prepared, effect })
  }
  return culprit
}

function describeDamage(
  view: RequestView,
  pinned: JsonObject,
  object: JsonObject,
  { isFinal, mayQuote }: { isFinal: boolean; mayQuote: boolean },
): string | undefined {
  const before = new Map(listImages(view, pinned).map(({ name, image }) => [name, image]))
  for (const { name, image } of listImages(view, object)) {
    const from = before.get(name)
    if (from === undefined || from === image || !isReference(from)) continue
    const isValid = isReference(image)
    if (isValid && (!isFinal || isSameImage(from, image))) continue
    const result = isValid ? 'another image' : 'an invalid name'
    return mayQuote
      ? `turns the pinned image ${shorten(from)} into ${result}, ${shorten(image)}`
      : `turns a pinned image into ${result}`
  }
  return undefined
}

/**
 * True if `image` still means the pinned image: it has the same digest, or it has no digest and the
 * same tag, which will be pinned again.
 */
function isSameImage(pinned: string, image: string): boolean {
  const [a, b] = [parseReference(pinned), parseReference(image)]
  const isSameVersion = b.digest ? a.digest === b.digest : (a.tag ?? 'latest') === b.tag
  return a.registry === b.registry && a.repository === b.repository && isSameVersion
}

function listImages({ request }: RequestView, object: JsonObject) {
  return listContainerImages({ ...request, object })
}

function shorten(text: string): string {
  return truncate(text.replaceAll(/(sha256:)?0{64}/g, '$1…'), MAX_QUOTED_CHARS)
}
