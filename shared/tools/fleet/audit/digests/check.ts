import pLimit from 'p-limit'
import { toAdmissionError } from '../../../../errors.ts'
import { apiHost, isReference, parseReference } from '../../../../image/reference.ts'
import { toApiHost } from '../../../../registry/types.ts'
import { withOwnListeners, withTimeout } from '../../../../timeout.ts'
import type { EvaluationPorts } from '../evaluate-pod.ts'
import type { AuditPlan } from '../policies.ts'
import { TagLookup } from '../tags.ts'
import { type Evaluated, listNeededDigests, type NeededDigest } from './needed.ts'
import { type DigestState, readDigestState } from './state.ts'

/** How many digests are looked up at once, to hide latency without flooding a registry. */
const CONCURRENT_DIGESTS = 8

/**
 * How long all lookups of one cluster may take, in milliseconds. They must not use up the
 * controller's run.
 */
const DIGESTS_TIMEOUT_MS = 60_000

export interface DigestPorts extends EvaluationPorts {
  /** The registries that the config names. The audit may ask them about images that no policy covers. */
  namedHosts?: readonly string[] | undefined
}

export interface CheckedDigest extends NeededDigest {
  state: DigestState
}

/**
 * Looks up each needed digest once. Anybody who writes a Pod chooses its registry, so the audit
 * calls only the registries that the config names, and those of images that a policy covers.
 */
export async function checkDigests(
  evaluated: Evaluated,
  plan: AuditPlan,
  { live, signal: outer, namedHosts = [] }: DigestPorts,
): Promise<CheckedDigest[]> {
  const needed = listNeededDigests(evaluated)
  if (needed.length === 0) return []
  const verdicts = [...evaluated.pods, ...evaluated.templates].map(({ verdict }) => verdict)
  const references = new Set(
    [...new Set(verdicts)].flatMap(({ uses = [] }) => uses.flatMap((use) => use.references)),
  )
  const hosts = new Set([
    ...namedHosts.map(toApiHost),
    ...[...references].filter(isReference).map(getHost),
  ])
  const asked = needed
    .filter(({ image }) => hosts.has(getHost(image)))
    .map((each) => {
      const { credentials } = plan.policies.get(each.policy ?? '')?.policy ?? {}
      return { each, credentials, key: JSON.stringify([each.image, credentials]) }
    })
  const states = new Map<string, DigestState>()
  const distinct = new Map(asked.map((question) => [question.key, question]))
  const lookUp = (signal: AbortSignal) =>
    pLimit(CONCURRENT_DIGESTS).map(distinct.values(), async ({ each, credentials, key }) => {
      if (signal.aborted) return
      const tags = new TagLookup(live, withOwnListeners(signal))
      const session = tags.open({ ...(credentials && { credentials }) })
      states.set(key, await readDigestState(each.image, session))
    })
  const what = "looking up the cluster's pinned digests"
  const failure = await withTimeout(outer, DIGESTS_TIMEOUT_MS, what, lookUp).catch(
    (thrown: unknown) => thrown,
  )
  return asked.map(({ each, key }) => ({
    ...each,
    state: states.get(key) ?? {
      status: 'unknown',
      exists: false,
      error: toAdmissionError(failure, what),
    },
  }))
}

function getHost(image: string): string {
  return toApiHost(apiHost(parseReference(image)))
}
