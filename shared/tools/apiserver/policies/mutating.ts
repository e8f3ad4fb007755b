import type { JsonObject } from '../../../json.ts'
import type { ServedKind } from '../catalog.ts'
import { findChanges } from '../changes.ts'
import {
  type ChainContext,
  type ClusterState,
  forbiddenRequest,
  type RequestAttributes,
} from '../context.ts'
import { DIGEST_MAP, describeMapPass, describeMapSkip } from '../digest-map.ts'
import type { ExpressionInput } from '../expressions/activation.ts'
import { Evaluator } from '../expressions/evaluate.ts'
import { convertBack } from '../patched.ts'
import type { Reinvocation } from '../reinvocation.ts'
import { convertRequest } from '../review.ts'
import type { InputObject } from '../source.ts'
import { internalError, StatusError } from '../status.ts'
import type { StepReport } from '../trace.ts'
import { bindPolicies } from './bind.ts'
import { mutate, shownInput } from './mutate.ts'
import { namespaceSupplier, withoutKind } from './namespace.ts'
import {
  type PolicyInvocation,
  type StepLabel,
  selectPolicies,
  skipAll,
  underFailurePolicy,
} from './select.ts'

const stage = 'mutating-policy'
const ANY_MUTATION = 'a mutation'

type Ending = Pick<StepReport, 'outcome' | 'reason' | 'changes' | 'fault'>

const CHANGED: Ending = { outcome: 'changed', reason: 'it changed the object' }
const UNCHANGED: Ending = { outcome: 'passed', reason: 'it changed nothing' }
const OTHER_VERSION =
  'another policy patched another version of the API, and the API server keeps only the changes to the version that runs last'

/**
 * One pass of the MutatingAdmissionPolicy stage, which gives the object to go on with: the
 * identical one unless a patch was applied.
 */
export function mutatingPolicies(
  policies: readonly InputObject[],
  bindings: readonly InputObject[],
  cluster: ClusterState,
): (
  request: RequestAttributes,
  context: ChainContext,
  reinvocation: Reinvocation,
) => JsonObject | null {
  const bound = bindPolicies(policies, bindings, cluster)
  return (request, context, reinvocation) => {
    // All matching comes first, so a label that one policy adds selects no other in this pass.
    const selections =
      request.operation === 'DELETE'
        ? skipAll(bound, 'mutating policies do not run on DELETE')
        : selectPolicies(bound, request, context)
    const pass = new MutatingPass(request, context, reinvocation)
    for (const selection of selections) {
      if (selection.status === 'run') continue
      const { label, status, reason, mismatch, error } = selection
      if (error !== undefined) pass.deny(label, error, 'Forbidden')
      context.report({ stage, outcome: status, reason, mismatch, ...label })
    }
    for (const selection of selections) if (selection.status === 'run') pass.run(selection)
    return pass.finish()
  }
}

class MutatingPass {
  readonly #request: RequestAttributes
  readonly #context: ChainContext
  readonly #reinvocation: Reinvocation
  readonly #denials: { message: string; reason: string }[] = []
  /** Each version is patched in a copy of its own. Only that of the last policy is kept. */
  readonly #copies = new Map<ServedKind, JsonObject>()
  #lastKind: ServedKind | undefined
  #lastMutator: StepLabel | undefined

  constructor(request: RequestAttributes, context: ChainContext, reinvocation: Reinvocation) {
    this.#request = request
    this.#context = context
    this.#reinvocation = reinvocation
    reinvocation.enter(request.object, 'a webhook or plugin')
  }

  run(invocation: PolicyInvocation): void {
    const { label, policy } = invocation
    const evaluator = new Evaluator(this.#context, policy.places, policy.programs.variables)
    const report = (ending: Ending) =>
      this.#context.report({ stage, expressions: evaluator.traces, ...label, ...ending })
    try {
      const ending = this.#invoke(invocation, evaluator)
      // Expressions evaluated here saw the earlier change, so their results may depend on the
      // order.
      const order = evaluator.traces.length > 0 ? orderText(this.#lastMutator) : ''
      report({ ...ending, reason: ending.reason + order })
      if (ending.changes?.length) this.#lastMutator = label
    } catch (thrown) {
      if (thrown instanceof StatusError) {
        report({ outcome: 'failed', reason: `${thrown.message} (whatever the failurePolicy)` })
      }
      throw thrown
    }
  }

  deny({ name, parent }: StepLabel, cause: string, reason: string): void {
    const subject = parent === undefined ? `"${name}"` : `'${name}' with binding '${parent}'`
    this.#denials.push({ message: `policy ${subject} denied request: ${cause}`, reason })
  }

  finish(): JsonObject | null {
    const [first] = this.#denials
    if (first !== undefined) {
      const { status } = forbiddenRequest(this.#request, '')
      const causes = this.#denials.map(({ message }) => ({ message }))
      throw new StatusError({ ...status, ...first, details: { ...status.details, causes } })
    }
    const patched = this.#patched()
    // Even a patch without effect starts a second round, and reinvokes its own policy.
    if (patched !== undefined) this.#reinvocation.changed(ANY_MUTATION)
    const object = patched ?? this.#request.object
    this.#reinvocation.leave(object)
    return object
  }

  #patched(): JsonObject | undefined {
    const kind = this.#lastKind
    const copy = kind && this.#copies.get(kind)
    if (kind === undefined || copy === undefined) return undefined
    if (copy === this.#request.object) return copy
    try {
      return convertBack(copy, kind, this.#request.resource.kind, this.#context.cluster.catalog)
    } catch (thrown) {
      if (!(thrown instanceof StatusError)) throw thrown
      throw internalError(`failed to convert object: ${thrown.message}`)
    }
  }

  #inputOf({ policy, matched, params }: PolicyInvocation): ExpressionInput {
    const request = convertRequest(matched, this.#request, this.#context)
    return {
      matched,
      request: { ...request, object: this.#copies.get(matched.kind) ?? request.object },
      params: policy.paramKind?.resource?.kind.custom ? params : params && withoutKind(params),
      namespace: namespaceSupplier(request, this.#context),
    }
  }

  #invoke(invocation: PolicyInvocation, evaluator: Evaluator): Ending {
    const { label, policy, matched } = invocation
    const input = this.#inputOf(invocation)
    // Conditions run first, so their errors apply in the second round even without reinvocation.
    const { outcome, message, fault } = policy.programs.conditions.evaluateWith(
      evaluator,
      shownInput(input, this.#context),
    )
    if (outcome === 'no-match') {
      const own = policy.name === DIGEST_MAP && describeMapSkip(message, input.request.object)
      return { outcome: 'skipped', reason: own || `match condition ${message} is false` }
    }
    if (outcome === 'error') return { ...this.#fail(invocation, 'matchConditions', message), fault }
    const id = `${label.name} ${label.parent} ${label.param}`
    const skipReason = this.#reinvocation.skipReason(id)
    if (skipReason !== undefined) return { outcome: 'skipped', reason: skipReason }
    const ending = this.#applyMutations(invocation, input, evaluator)
    const notes = [ending.reason, againText(this.#reinvocation.dueTo(id))]
    if ([...this.#copies.keys()].some((kind) => kind !== matched.kind)) notes.push(OTHER_VERSION)
    this.#lastKind = matched.kind
    if (ending.changes?.length) {
      this.#reinvocation.changed(`policy ${policy.name}`)
    }
    this.#reinvocation.ran(id, policy.reinvocationPolicy)
    return { ...ending, reason: notes.filter(Boolean).join('; ') }
  }

  /** A mutation that fails does not stop the next one. */
  #applyMutations(
    invocation: PolicyInvocation,
    input: ExpressionInput,
    evaluator: Evaluator,
  ): Ending {
    let { request } = input
    const failures: Ending[] = []
    const notes: string[] = []
    for (const mutation of invocation.policy.programs.mutations) {
      const result = mutate(mutation, { ...input, request }, evaluator, this.#context)
      if (result.note) notes.push(`${mutation.name}: ${result.note}`)
      if ('error' in result)
        failures.push({
          ...this.#fail(invocation, mutation.name, result.error),
          fault: result.fault,
        })
      else {
        request = { ...request, object: result.object }
        this.#copies.set(input.matched.kind, result.object)
      }
    }
    const changes = findChanges(input.request.object, request.object)
    const ending = failures[0] ?? (changes.length > 0 ? CHANGED : UNCHANGED)
    const isMapPass = invocation.policy.name === DIGEST_MAP && failures.length === 0
    const reason = isMapPass ? describeMapPass(input.request.object, request.object) : ending.reason
    return { ...ending, reason: [reason, ...notes].join('; '), changes }
  }

  #fail({ label, policy }: PolicyInvocation, where: string, error: string): Ending {
    if (!policy.ignoresErrors) this.deny(label, error, 'Invalid')
    const reason = underFailurePolicy(policy, `${where}: ${error}`)
    return { outcome: policy.ignoresErrors ? 'ignored' : 'failed', reason }
  }
}

function againText(dueTo: string | undefined): string {
  if (dueTo === undefined) return ''
  return dueTo === ANY_MUTATION
    ? 'under IfNeeded a policy runs again after any mutation, even its own'
    : `it ran again because ${dueTo} changed the object`
}

function orderText(earlier: StepLabel | undefined): string {
  if (earlier === undefined) return ''
  const which = [earlier.parent, earlier.param].filter(Boolean).join(', ')
  return `; the API server's order is random, so it may run before ${earlier.name} (${which})`
}
