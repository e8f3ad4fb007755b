import { goJsonInOrder, isJsonEqual, type JsonObject } from '../../../json.ts'
import { findChanges } from '../changes.ts'
import type { RequestAttributes } from '../context.ts'
import { convertBack } from '../patched.ts'
import { Reinvocation } from '../reinvocation.ts'
import { getCause, internalError, StatusError } from '../status.ts'
import type { StepReport } from '../trace.ts'
import { callHook, recordResponse } from './call.ts'
import type { Hook, HookContext } from './hook.ts'
import { applyHookPatch } from './patch.ts'
import { type HookInvocation, selectHook } from './select.ts'

/** The result of applying a patch. */
interface Applied {
  /** The API server's own notion of a change, which decides about reinvocation. */
  isMutated: boolean
  step: Pick<StepReport, 'outcome' | 'reason' | 'changes'>
  object?: JsonObject
  refusal?: StatusError
}

/** The mutating webhooks of one request, called one after the other in up to two rounds. */
export class MutatingWebhooks {
  readonly reinvocation = new Reinvocation()
  /**
   * True while the object's managed fields hold the time of this request. Its fraction of a second
   * is lost in JSON, so the API server takes the first patch for a change, whatever it does.
   */
  hasFractionalTime = false
  readonly #hooks: readonly Hook[]
  readonly #context: HookContext

  constructor(hooks: readonly Hook[], context: HookContext) {
    this.#hooks = hooks
    this.#context = context
  }

  /** One round. `onChange` gets each new object, since a later refusal leaves no result. */
  async run(first: RequestAttributes, onChange: (object: JsonObject) => void): Promise<void> {
    let request = first
    this.reinvocation.enter(request.object, 'an in-tree plugin or a policy')
    for (const [index, hook] of this.#hooks.entries()) {
      const invocation = selectHook(hook, request, this.#context)
      const object = invocation && (await this.#invoke(invocation, index, request))
      if (object === undefined) continue
      request = { ...request, object }
      onChange(object)
    }
    let { object } = request
    if (object !== null && object !== first.object) {
      // Only now does the API server convert the patched object to its internal version.
      object = request.resource.kind.withDefaults(object)
      onChange(object)
    }
    this.reinvocation.leave(object)
  }

  async #invoke(invocation: HookInvocation, index: number, request: RequestAttributes) {
    const { hook } = invocation
    const { reinvocation } = this
    const context = this.#context
    const id = String(index)
    const skipReason = reinvocation.skipReason(id)
    if (skipReason !== undefined) {
      context.report({ ...invocation.step, outcome: 'skipped', reason: skipReason })
      return undefined
    }
    const called = await callHook(invocation, reinvocation.round, context)
    recordResponse(called, context)
    const key = `webhook.admission.k8s.io/round_${reinvocation.round}_index_${index}`
    const { operations = [] } = called
    const applied: Applied =
      operations.length === 0
        ? { ...called, isMutated: false }
        : this.#apply(operations, invocation, request, key)
    const cause = reinvocation.dueTo(id)
    const again = cause === undefined ? '' : `called again after a change by ${cause}; `
    context.report({ ...called.step, ...applied.step, reason: again + applied.step.reason })
    context.annotate(`mutation.${key}`, annotation(hook, { mutated: applied.isMutated }))
    if (called.step.outcome === 'ignored')
      context.annotate(`failed-open.mutation.${key}`, hook.name)
    context.spend(called.step.ms)
    if (applied.refusal) throw applied.refusal
    if (applied.isMutated) reinvocation.changed(hook.name)
    reinvocation.ran(id, hook.reinvocationPolicy)
    return applied.object
  }

  #apply(
    operations: readonly JsonObject[],
    { hook, matched, request: { object: sent } }: HookInvocation,
    request: RequestAttributes,
    key: string,
  ): Applied {
    const { catalog } = this.#context.cluster
    let isMutated = false
    try {
      if (sent === null) throw nothingToPatch(hook)
      this.#context.allowance.countPatch(sent, operations)
      const patched = applyHookPatch(operations, sent, matched.kind, catalog)
      const isDifferent = !isJsonEqual(sent, patched)
      isMutated = isDifferent || this.hasFractionalTime
      this.hasFractionalTime = false
      const logged = { patch: operations.map(withSortedKeys), patchType: 'JSONPatch' }
      this.#context.annotate(`patch.${key}`, annotation(hook, logged))
      const { kind } = request.resource
      const object = convertBack(patched, matched.kind, kind, catalog, matched.kind === kind)
      const changes = findChanges(request.object, object)
      const reason = patchReason(changes.length > 0, isDifferent, isMutated)
      return {
        isMutated,
        object,
        step: { outcome: isMutated ? 'changed' : 'passed', reason, changes },
      }
    } catch (refusal) {
      if (!(refusal instanceof StatusError)) throw refusal
      const cause = getCause(refusal.status)
      const reason = `its patch cannot be applied, and failurePolicy does not apply: ${cause}`
      return { isMutated, refusal, step: { outcome: 'failed', reason } }
    }
  }
}

function nothingToPatch({ name }: Hook): StatusError {
  return internalError(
    `admission webhook "${name}" attempted to modify the object, which is not supported for this operation`,
  )
}

function patchReason(hasChanges: boolean, isDifferent: boolean, isMutated: boolean): string {
  if (hasChanges) return 'allowed with a patch'
  if (isDifferent) return 'defaults undo its patch, but the API server still treats it as a change'
  return isMutated
    ? 'its patch has no effect, but the first patch of a built-in object is always treated as a change'
    : 'its patch has no effect'
}

function annotation({ configuration, name }: Hook, fields: JsonObject): string {
  return goJsonInOrder({ configuration, webhook: name, ...fields })
}

/** An operation is a Go map, while the value in it stays as the webhook wrote it. */
function withSortedKeys(operation: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(operation).sort(([a], [b]) => (a < b ? -1 : 1)))
}
