import { toReview } from '#shared/admission/response.ts'
import { parseReview } from '#shared/admission/review.ts'
import { createEngine } from '#shared/engine/engine.ts'
import { describeRepeats } from '#shared/engine/messages/repeats.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import { ANY_REACH, type CompiledPolicy, type PolicyError } from '#shared/policy/types.ts'
import { parseUrlSegments } from '#shared/policy/url-segments.ts'
import { findShortName, locateShortName, sortForShortNames } from '#shared/policy/url-short-name.ts'
import {
  isKyvernoDocument,
  resemblesKyvernoDocument,
} from '#shared/tools/apiserver/input/objects.ts'
import type { SimulationInput } from '#shared/tools/apiserver/input/options.ts'
import type { InputError, InputObject } from '#shared/tools/apiserver/source.ts'
import { ASSUMED_MINOR } from '#shared/tools/apiserver/versions.ts'
import type { HookCall, HookReply, WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { toScope } from '#shared/tools/webhook/url.ts'

const BASE_URL = 'https://countersign.invalid'

export type PolicyContext = Pick<SimulationInput, 'minor' | 'namespace'> &
  Pick<LoadOptions, 'definitions'>

interface KyvernoPolicies {
  policies: readonly CompiledPolicy[]
  /** The given objects, with webhook configurations in place of Kyverno policies and exceptions. */
  cluster: readonly InputObject[]
  errors: InputError[]
  notes: InputError[]
}

/** Compiles the Kyverno policies among the `objects` of some files, as `countersign webhooks` does. */
export async function loadKyvernoPolicies(
  files: readonly { name: string; text: string }[],
  objects: readonly InputObject[],
  { minor = ASSUMED_MINOR, namespace = 'default', definitions = [] }: PolicyContext,
): Promise<KyvernoPolicies> {
  if (!objects.some(resemblesKyvernoDocument))
    return { policies: [], cluster: objects, errors: [], notes: [] }
  const options = {
    ...STAND_IN_SETTINGS,
    exceptions: ANY_REACH,
    ignoreOtherKinds: true,
    defaultNamespace: namespace,
    definitions,
  }
  const { policies, errors, warnings } = await loadPolicies(files, options)
  const generated = await generateWebhooks(policies, {
    target: { kind: 'url', base: BASE_URL },
    minor,
  })
  const configurations = generated.configurations.map(
    (configuration): InputObject => ({ object: JSON.parse(JSON.stringify(configuration)) }),
  )
  return {
    policies,
    cluster: [...objects.filter((each) => !isKyvernoDocument(each)), ...configurations],
    errors: [
      ...errors.map(placed),
      ...generated.errors.map(({ path, message }) => ({ message: `${path}: ${message}` })),
    ],
    // The loader warns about every object of another kind, but those are input for the chain.
    notes: warnings.filter(({ path }) => !/^(items\[\d+\]\.)*kind$/.test(path)).map(placed),
  }
}

/** True for a call to a webhook that `loadKyvernoPolicies` made. */
export function isEngineCall({ url }: HookCall): boolean {
  return url.startsWith(`${BASE_URL}/`)
}

function placed({ file, line, column, path, message }: PolicyError): InputError {
  return {
    message: path === '' ? message : `${path}: ${message}`,
    place: line > 0 ? { file, line, column } : undefined,
  }
}

const BY = 'Countersign in this page'
const OFFLINE =
  'A policy needs a registry or a cluster, which this page cannot reach. Use countersign simulate to evaluate that policy.'

interface EngineClient {
  answer: WebhookClient
  startRequest(): void
  notes(): InputError[]
}

/** Responds with Countersign's engine, unless a policy needs a registry or a cluster. */
export function createEngineClient(
  policies: readonly CompiledPolicy[],
  now: number,
  offlineNote = OFFLINE,
): EngineClient {
  const notes = new Set<string>()
  // Validate would refuse the tags that mutate could not pin, which a cluster would not see.
  let isUnpinned = false
  return {
    async answer(call) {
      const reply = isUnpinned ? undefined : await offlineReply(call, policies, now, notes)
      if (reply !== undefined) return reply
      notes.add(offlineNote)
      isUnpinned ||= call.phase === 'mutate'
      return { by: BY, type: 'unknown', reason: 'its policies need a registry or a cluster' }
    },
    startRequest() {
      isUnpinned = false
    },
    notes: () => [...notes].map((message) => ({ message })),
  }
}

async function offlineReply(
  call: HookCall,
  policies: readonly CompiledPolicy[],
  now: number,
  notes: Set<string>,
): Promise<HookReply | undefined> {
  let hasReachedOut = false
  const outside = async (): Promise<never> => {
    hasReachedOut = true
    throw new Error(OFFLINE)
  }
  const engine = createEngine({
    policies,
    live: outside,
    context: outside,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })
  const request = parseReview(call.review ?? null)
  const decision = await engine[call.phase](request, getRoute(call, policies))
  if (hasReachedOut) return undefined
  for (const note of describeRepeats(decision.applied?.() ?? [])) notes.add(note)
  const explanation = { policies: decision.record.policies }
  const body = JSON.stringify({ ...toReview(request.uid, decision, call.phase), explanation })
  const headers = { 'content-type': 'application/json' }
  return { by: BY, type: 'response', status: 200, headers, body, ms: 0 }
}

/** The path is `/<scope>/<phase>/<policy>…`. */
function getRoute({ url }: HookCall, all: readonly CompiledPolicy[]): EngineCall {
  const [, route, , ...segments] = new URL(url).pathname.split('/')
  const scope = toScope(route) ?? 'ivpol'
  const written = parseUrlSegments(segments)
  const name = findShortName(written)
  const { policies, signers } = name
    ? (locateShortName(name, sortForShortNames(all, scope)) ?? written)
    : written
  const { signal } = new AbortController()
  return {
    cluster: 'playground',
    scope,
    policies,
    signers,
    forCommand: { triesAgain: true },
    signal,
  }
}
