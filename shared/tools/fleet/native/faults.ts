import { withPlainWords } from '../../../cel/fault.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { StepReport } from '../../apiserver/trace.ts'
import { MUTATING_KIND, type NativeKind, VALIDATING_KIND } from './read.ts'

/** Why a new Pod or Job cannot be promised. */
export interface Fault {
  /** True if the API server refuses the request, and false if the model cannot tell. */
  isRefusal: boolean
  /** The policy that is the cause. It is absent if no single one is. */
  policy?: { kind: NativeKind; name: string } | undefined
  /** The policy's message, or why the model cannot tell. */
  message: string
  /** The model cannot tell because an object was not read. */
  isUnread?: true
}

/** What is known of a policy before any request. */
export interface KnownPolicy {
  /** The names of its bindings that do more than warn or audit. */
  deciding: ReadonlySet<string>
  /** Why the parameters are not known, by the name of the binding. */
  unread: ReadonlyMap<string, string>
  /** Why the model cannot run its expressions. */
  error: string | undefined
  readsUser: boolean
}

export function getPolicyId(policy: JsonObject): string {
  return `${stringAt(policy, 'kind')} ${getName(policy)}`
}

/** Turns the steps that the model reports for one request into faults. */
export class FaultCollector {
  readonly faults: Fault[] = []
  hasChanged = false
  readonly #policies: ReadonlyMap<string, KnownPolicy>
  readonly #isUserKnown: boolean
  /** The step that last wrote each field in this round. */
  readonly #writers = new Map<string, string>()
  #doubt: string | undefined

  constructor(policies: ReadonlyMap<string, KnownPolicy>, isUserKnown: boolean) {
    this.#policies = policies
    this.#isUserKnown = isUserKnown
  }

  /** Notes a guess in the expressions of the step that is reported next. */
  doubt(why: string): void {
    this.#doubt ??= why
  }

  startRound(): void {
    this.#writers.clear()
  }

  report(step: StepReport): void {
    const kind = step.stage === 'mutating-policy' ? MUTATING_KIND : VALIDATING_KIND
    const known = this.#policies.get(`${kind} ${step.name}`)
    if (known === undefined) return
    const policy = { kind, name: step.name } as const
    const doubt = this.#findDoubt(step, known)
    this.#doubt = undefined
    this.hasChanged ||= (step.changes ?? []).length > 0
    const { parent } = step
    const isDeciding = parent === undefined ? known.deciding.size > 0 : known.deciding.has(parent)
    if (doubt !== undefined) {
      const isUnread = [...known.unread.values()].includes(doubt)
      if (isDeciding)
        this.faults.push({
          isRefusal: false,
          policy,
          message: doubt,
          ...(isUnread && { isUnread }),
        })
    } else if (step.outcome === 'denied' || step.outcome === 'failed')
      this.faults.push({
        isRefusal: true,
        policy,
        message: withPlainWords(step.reason, step.fault),
      })
  }

  #findDoubt(step: StepReport, { unread, error, readsUser }: KnownPolicy): string | undefined {
    if (step.expressions === undefined) {
      if (step.outcome === 'skipped') return undefined
      // The policy matches the request, and the model has found no parameter for it.
      return step.parent === undefined ? [...unread.values()][0] : unread.get(step.parent)
    }
    if (readsUser && !this.#isUserKnown)
      return 'it reads request.userInfo, and a Pod does not record who created it'
    return unread.get(step.parent ?? '') ?? error ?? this.#doubt ?? this.#findRival(step)
  }

  #findRival({ name, changes = [] }: StepReport): string | undefined {
    const [rival] = changes.flatMap(({ path }) => this.#writers.get(path) ?? [])
    for (const { path } of changes) this.#writers.set(path, name)
    return rival && `it changes a field that ${rival} changes too, and their order is random`
  }
}
