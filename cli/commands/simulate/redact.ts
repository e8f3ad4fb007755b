import { fieldAt, objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Mask } from '#shared/tools/apiserver/display/mask.ts'
import { admittedAs } from '#shared/tools/apiserver/input/request.ts'
import type {
  ExpressionTrace,
  ObjectChange,
  StepOutcome,
  TraceStep,
} from '#shared/tools/apiserver/trace.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { HookCall, HookReply } from '#shared/tools/apiserver/webhook-client.ts'
import { HIDDEN } from '#shared/url-credentials.ts'
import type { SecretMasker } from './secret-masker.ts'

/** With any other outcome, a step's reason quotes a message or an error. */
const IN_OWN_WORDS: readonly StepOutcome[] = ['skipped', 'passed', 'changed', 'unknown']

/** Removes tokens, Secret values and raw HTTP exchanges from a simulation before any output. */
export function redact(simulation: Simulation, masker: SecretMasker): Simulation {
  const mask = masker.maskFor(simulation)
  const { object: sent, stored: _stored, patch: _patch, ...request } = simulation.request
  const { result } = simulation
  const { status, warnings, assumptions, object, oldObject } = result
  const annotations = Object.entries(result.auditAnnotations).map(([key, value]) => [
    key,
    redactAnnotation(key, value, mask),
  ])
  return {
    ...simulation,
    request: {
      ...request,
      operation: admittedAs(simulation.request),
      object: sent && redactObject(sent, mask),
    },
    result: {
      ...result,
      status: mask.texts(status),
      warnings: warnings.map(mask.text),
      assumptions: assumptions.map(mask.ownText),
      oldObject: oldObject && redactObject(oldObject, mask),
      object: object && redactObject(object, mask),
      auditAnnotations: Object.fromEntries(annotations),
      steps: result.steps.map((step) =>
        redactStep(step, mask, mask.isSecret || masker.paramsOf(step).length > 0),
      ),
    },
  }
}

function redactAnnotation(key: string, value: string, mask: Mask): string {
  if (mask.isSecret && key.startsWith('patch.webhook.')) return HIDDEN
  const namesWebhook = /^(mutation|failed-open\.\w+)\.webhook\.admission\.k8s\.io\//.test(key)
  return namesWebhook ? value : mask.text(value)
}

/** Like kubectl, leaves out the managed fields. */
function redactObject(object: JsonObject, mask: Mask): JsonObject {
  const isManaged = fieldAt(object, 'metadata', 'managedFields') !== undefined
  return objectAt(
    mask.value(isManaged ? withMetadata(object, { managedFields: undefined }) : object),
  )
}

function redactStep(step: TraceStep, mask: Mask, readsSecret: boolean): TraceStep {
  const { reason, mismatch, warnings, changes, expressions, call } = step
  return {
    ...step,
    reason: IN_OWN_WORDS.includes(step.outcome) ? mask.ownText(reason) : mask.text(reason),
    ...(mismatch?.kind === 'assumed-namespace' && {
      mismatch: { ...mismatch, needs: mask.ownText(mismatch.needs) },
    }),
    ...(warnings && { warnings: warnings.map(mask.text) }),
    ...(changes && { changes: changes.map((change) => redactChange(change, mask)) }),
    ...(expressions && {
      expressions: expressions.map((each) => redactExpression(each, mask, readsSecret)),
    }),
    ...(call && {
      call: { ...call, exchanges: call.exchanges.map((each) => redactExchange(each, mask)) },
    }),
  }
}

function redactChange({ path, before, after }: ObjectChange, mask: Mask): ObjectChange {
  return {
    path,
    ...(before !== undefined && { before: mask.value(before, path) }),
    ...(after !== undefined && { after: mask.value(after, path) }),
  }
}

/** An expression can slice or re-encode a Secret's value, so a search would not find it. */
function redactExpression(
  trace: ExpressionTrace,
  mask: Mask,
  readsSecret: boolean,
): ExpressionTrace {
  const { expression, value, error } = trace
  const isTelling = value !== undefined && value !== 'true' && value !== 'false'
  return {
    ...trace,
    expression: mask.ownText(expression),
    ...(isTelling && { value: readsSecret ? HIDDEN : mask.text(value) }),
    ...(error !== undefined && { error: mask.text(error) }),
  }
}

function redactExchange(
  { call: { review: _, ...call }, reply }: { call: HookCall; reply: HookReply },
  mask: Mask,
) {
  const { concurrentChange: _change, ...shown } = reply
  if (shown.type === 'response') Object.assign(shown, { headers: {}, body: '' })
  if (shown.type === 'failure') shown.message = mask.text(shown.message)
  return { call: { ...call, url: mask.ownText(call.url) }, reply: shown }
}
