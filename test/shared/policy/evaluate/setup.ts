import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { Host } from '#shared/cel/types.ts'
import { type EvaluationResult, evaluate } from '#shared/policy/evaluate.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { compiledPolicy } from '../documents.ts'
import { review } from '../review.ts'

export const DIGEST = `sha256:${'a'.repeat(64)}`
export const TAGS = { validationConfigurations: { verifyDigest: false } }

/** The policy as a function gets it: through JSON. */
export async function prepared(spec: object): Promise<PreparedPolicy> {
  const shipped: CompiledPolicy = JSON.parse(JSON.stringify(await compiledPolicy(spec)))
  return preparePolicy(shipped, await loadRuntime(shipped))
}

/** A host that must not be asked. */
const nobody: Host = (call) => {
  throw new TypeError(`asked ${call.name}`)
}

export async function run(
  spec: object,
  request: Partial<AdmissionRequest> = {},
  host: Host = nobody,
): Promise<EvaluationResult> {
  return evaluate(await prepared({ ...TAGS, ...spec }), createView(review(request)), host)
}
