import { createPatch } from '../../admission/diff.ts'
import { patchInvalid } from '../../admission/pointer.ts'
import { admitted } from '../../admission/response.ts'
import type { AdmissionRequest, Decision } from '../../admission/types.ts'
import { type AdmissionError, toPublicError } from '../../errors.ts'
import { type JsonObject, stringifyJson } from '../../json.ts'
import { MIB } from '../../limits/units.ts'
import { AUDIT_FAILED_OPEN, AUDIT_MODE, failsOpen } from '../../policy/decide.ts'
import { withRemarks } from '../../policy/denial-message.ts'
import { POLICY_SCOPES, type PolicyOutline, policyKey } from '../../policy/types.ts'
import { truncate } from '../../truncate.ts'
import type { Finding } from '../finding.ts'
import type { EngineRun } from '../instance.ts'
import type { EngineCall, EngineDecision } from '../types.ts'
import { toDecision, unvalidated } from '../verdict.ts'

/** The patch of one response, characters. The API server stores no larger object. */
const MAX_PATCH_CHARS = 3 * MIB

/** The paths in a warning, characters. */
const MAX_PATHS_CHARS = 120

/** What the MutatingPolicies of one call have made of a request. */
export interface Mutation {
  object: JsonObject
  findings: readonly Finding[]
  /** JSON pointers of the changes that an update could not take. */
  dropped: readonly string[]
}

export function toMutationDecision(
  { object, findings, dropped }: Mutation,
  request: AdmissionRequest,
  { call, resolver }: EngineRun,
): EngineDecision {
  const plain = toDecision(findings, resolver, { status: 'unused' })
  const unverified = findings.flatMap((each) => each.unverified ?? [])
  const decision = { ...plain, warnings: [...plain.warnings, ...unverified] }
  if (decision.status) {
    const message = describeErrors(findings, request) ?? decision.status.message
    return { ...decision, status: { ...decision.status, message } }
  }
  const patch = createPatch(request.object ?? {}, object)
  if (stringifyJson(patch).length > MAX_PATCH_CHARS)
    throw patchInvalid(`the mutations make a patch of more than ${MAX_PATCH_CHARS} characters`)
  const names = findings
    .flatMap(({ mutated, prepared }) => (mutated ? prepared.policy.name : []))
    .join(', ')
  if (call.pin === 'nothing') {
    const text = `would be changed by ${names}, but this cluster is in audit mode`
    return patch.length === 0 ? decision : withWarning(decision, text, AUDIT_MODE)
  }
  const patched = { ...decision, patch, record: { ...decision.record, patched: patch.length } }
  if (dropped.length === 0) return patched
  const paths = truncate(dropped.join(', '), MAX_PATHS_CHARS)
  return withWarning(
    patched,
    `MutatingPolicy ${names}: ${paths} not changed, because this update does not touch that part of the running ${request.kind.kind}`,
  )
}

function withWarning<D extends Decision>(decision: D, text: string, annotation?: string): D {
  const auditAnnotations = {
    ...decision.auditAnnotations,
    ...(annotation && { [annotation]: text }),
  }
  return { ...decision, warnings: [...decision.warnings, text], auditAnnotations }
}

/** Kyverno's text; undefined if no error denies the request. */
function describeErrors(
  findings: readonly Finding[],
  { namespace = '', name = '', kind }: AdmissionRequest,
): string | undefined {
  const errors = findings
    .filter(({ status, excuse }) => status === 'error' && excuse === undefined)
    .map(
      ({ prepared, message, ended }) =>
        `Policy ${prepared.policy.name}: ${withRemarks(message, ended)}`,
    )
  if (errors.length === 0) return undefined
  return `Resource: ${namespace}/${name}, Kind: ${kind.kind}, Errors: [${errors.join('; ')}]`
}

/** After a deadline, an overload or a fault: admits only if every policy of the call says `Ignore`. */
export function decideUnfinished(
  error: AdmissionError,
  { call, request }: { call: EngineCall; request?: AdmissionRequest | undefined },
  all: readonly PolicyOutline[],
): Decision {
  const { scope, policies: names, granted, stale } = call
  const own = all.filter(
    (policy) =>
      POLICY_SCOPES[policy.kind] === scope &&
      (policy.namespace === undefined ||
        request === undefined ||
        policy.namespace === request.namespace) &&
      (granted?.has(policyKey(policy)) ?? true) &&
      (stale?.share?.includes(policy.name) ?? (names.length === 0 || names.includes(policy.name))),
  )
  const denial = unvalidated(error)
  if (own.length === 0 || !own.every(failsOpen)) return denial
  const text = `Policy ${[...new Set(own.map(({ name }) => name))].join(', ')} not applied: ${toPublicError(error).message}`
  return withWarning(admitted({ record: denial.record }), text, AUDIT_FAILED_OPEN)
}
