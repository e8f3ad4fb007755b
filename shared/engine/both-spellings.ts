import type { AdmissionRequest } from '../admission/types.ts'
import { getPodTemplate } from '../image/extract.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { policyKey } from '../policy/types.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import { toPassingError } from './failures/out-of-step.ts'
import type { Finding } from './finding.ts'
import type { EngineRun } from './instance.ts'

/** What the policies of a call have found. */
export interface Validated {
  findings: readonly Finding[]
  use: IncomingSeal['use']
  warnings?: readonly string[]
  /** The denial of an object that lacks the annotations which `onMissing: deny` requires. */
  refusal?: string
}

/** Evaluates a request as its sender wrote it, and as pinned. `unsealed` are the added digests that no seal names. */
export async function validateBoth(
  view: RequestView,
  unsealed: readonly string[],
  run: EngineRun,
  validate: (view: RequestView, run: EngineRun) => Promise<Validated>,
): Promise<Validated> {
  const { request } = view
  const { addedDigests: sealed = [] } = request
  const isTemplate = getPodTemplate(request) !== undefined
  const images = isTemplate ? [...sealed, ...unsealed] : unsealed
  const spell = (addedDigests: AdmissionRequest['addedDigests']) =>
    createView({ ...request, addedDigests }, view)
  const written = await validate(spell([...sealed, ...unsealed]), run)
  if (written.refusal) return written
  const withoutWarnings = { ...run, selected: undefined, timeWarnings: undefined }
  const pinned = await validate(spell(isTemplate ? [] : sealed), withoutWarnings)
  if (pinned.refusal) return pinned
  const both = { written: written.findings, pinned: pinned.findings, images }
  return { ...written, findings: joinSpellings(both, view) }
}

/** The findings about one request, whose policies saw its images in two ways. */
interface Spellings {
  /** They saw the names that the sender wrote. */
  written: readonly Finding[]
  /** They saw these images with their digests. */
  pinned: readonly Finding[]
  images: readonly string[]
}

/**
 * Gives each policy one finding. A pinned template has to pass in both spellings, because its Pods
 * get the second. For any other object, no seal says which spelling is the sender's, so a policy
 * that tells them apart cannot decide.
 */
function joinSpellings(
  { written, pinned, images }: Spellings,
  { request }: RequestView,
): Finding[] {
  const isTemplate = getPodTemplate(request) !== undefined
  const [first, second] = isTemplate ? [written, pinned] : [pinned, written]
  const joined = new Map(first.map((each) => [toKey(each), each]))
  const failing = new Map(second.filter(isFailing).map((each) => [toKey(each), each]))
  for (const key of new Set([...joined.keys(), ...failing.keys()])) {
    const [own, other] = [joined.get(key), failing.get(key)]
    const failsFirst = own !== undefined && isFailing(own)
    if (isTemplate) {
      if (other && !failsFirst)
        joined.set(key, { ...other, ended: [describePinnedTemplate(images)] })
    } else if (failsFirst !== (other !== undefined)) {
      const failure = other ?? own
      if (failure) joined.set(key, toPassingError(failure, describeUnsealed(images)))
    }
  }
  return [...joined.values()]
}

function toKey({ prepared: { policy } }: Finding): string {
  return `${policy.kind} ${policyKey(policy)} ${policy.autogen}`
}

function isFailing({ status, excuse }: Finding): boolean {
  return (status === 'fail' || status === 'error') && excuse === undefined
}

/** The remark on a failure that only the pinned spelling of a template has. */
export function describePinnedTemplate(images: readonly string[]): string {
  return `the workload is pinned, so its Pods name ${images.join(', ')}: let the policy and its exceptions ignore the digest, as image.split('@')[0] does, or annotate the workload with countersign.dev/pin: pods`
}

function describeUnsealed(images: readonly string[]): string {
  return `no seal says who has added the digest of ${images.join(', ')}, and the verdict depends on that, because the mutate function or its key service is down: try again. If this lasts, remove any annotations of Countersign from the manifest, or else an operator has to run \`countersign status\``
}
