import type { JsonObject } from '../../../json.ts'
import {
  MAX_REQUEST_CEL_COST,
  REQUEST_TIMEOUT_MS,
  WRITE_TIMEOUT_MS,
} from '../../../limits/api-server.ts'
import { MAX_WARNING_CHARS, MAX_WARNINGS_CHARS } from '../../../limits/review.ts'
import { findChanges } from '../changes.ts'
import type { ClusterState, RequestAttributes } from '../context.ts'
import { qualifiedNameErrors } from '../kinds/validation/names.ts'
import { type ServerStatus, StatusError } from '../status.ts'
import type { StepReport, TraceStage, TraceStep } from '../trace.ts'
import type { ChainObserver, ChainPorts, ChainResult } from '../types.ts'
import type { WebhookClient } from '../webhook-client.ts'
import { HookAllowance } from '../webhooks/allowance.ts'
import type { HookContext } from '../webhooks/hook.ts'
import { bareNamespace, givenNamespace, namespaceAssumption } from './cluster.ts'

/** The state of one request: its simulated clock, and everything that the stages report. */
export class RequestRun implements HookContext {
  readonly cluster: ClusterState
  readonly allowance = new HookAllowance()
  readonly observer: ChainObserver | undefined
  readonly isTraced: boolean
  attempt = 0
  round: 0 | 1 = 0
  /** The objects as far as the request has come. */
  object: JsonObject | null = null
  oldObject: JsonObject | null = null
  /** What other clients did to the stored object since it was read. */
  readonly concurrentChanges: JsonObject[] = []
  readonly #ports: ChainPorts
  readonly #steps: TraceStep[] = []
  readonly #warnings = new Set<string>()
  readonly #annotations = new Map<string, string>()
  readonly #assumptions = new Set<string>()
  #current: Pick<TraceStep, 'stage' | 'name'> = { stage: 'request', name: 'request' }
  #versionReason: string | undefined
  #elapsedMs = 0
  #cost = 0
  #limitMs: number
  #limitName = 'the allotted timeout'

  constructor(cluster: ClusterState, ports: ChainPorts, timeoutMs: number | undefined) {
    this.cluster = cluster
    this.observer = ports.observer
    this.isTraced = ports.observer === undefined
    this.#ports = ports
    this.#limitMs = Math.min(timeoutMs || REQUEST_TIMEOUT_MS, REQUEST_TIMEOUT_MS)
  }

  readonly answer: WebhookClient = async (call) => {
    const reply = await this.#ports.answer(call)
    if (reply.concurrentChange) this.concurrentChanges.push(reply.concurrentChange)
    return reply
  }

  /** Applies the shorter limit of requests that write one object. */
  limitToOneWrite(): void {
    if (this.#limitMs <= WRITE_TIMEOUT_MS) return
    this.#limitMs = WRITE_TIMEOUT_MS
    this.#limitName = 'requested timeout - context deadline exceeded'
  }

  remainingMs(): number {
    return this.#limitMs - this.#elapsedMs
  }

  spend(ms: number): void {
    const isUp = ms >= this.remainingMs()
    this.#elapsedMs = isUp ? this.#limitMs : this.#elapsedMs + ms
    if (!isUp) return
    const message = `Timeout: request did not complete within ${this.#limitName}`
    throw new StatusError({ code: 504, reason: 'Timeout', message })
  }

  charge(cost: number): void {
    this.#cost += cost
    if (this.#cost <= MAX_REQUEST_CEL_COST) return
    this.assume(
      `expressions that cost over ${MAX_REQUEST_CEL_COST} in total take longer than the request's time limit`,
    )
    this.spend(this.remainingMs())
  }

  shown(request: RequestAttributes): RequestAttributes {
    return this.observer?.mutating(request) ?? request
  }

  now(): number {
    return this.#ports.startedAt + this.#elapsedMs
  }

  random(): number {
    return this.#ports.random()
  }

  namespace(name: string): JsonObject | undefined {
    const given = givenNamespace(this.cluster, name)
    if (given || this.cluster.isComplete) return given
    this.assume(namespaceAssumption(name))
    return bareNamespace(name)
  }

  /** Names the step that a denial is attributed to if the code that throws it reports none. */
  begin(stage: TraceStage, name: string): void {
    this.#current = { stage, name }
  }

  /** Reports the step that `begin` named. */
  end(step: Omit<StepReport, 'stage' | 'name'>): void {
    this.report({ ...this.#current, ...step })
  }

  /** Reports the step that `begin` named, if it changed the object. */
  endChange(
    before: JsonObject | null,
    after: JsonObject,
    step: Pick<StepReport, 'reason' | 'warnings'>,
  ): void {
    const changes = this.isTraced ? findChanges(before, after) : []
    if (changes.length > 0) this.end({ outcome: 'changed', ...step, changes })
  }

  report(step: StepReport): void {
    const { attempt, round } = this
    this.#steps.push({ attempt, round, startMs: this.#elapsedMs, ms: 0, ...step })
  }

  warn(text: string): void {
    this.#warnings.add(text)
  }

  /** The warnings that are new after `work`. */
  async warningsOf(work: () => void | Promise<void>): Promise<string[]> {
    const known = this.#warnings.size
    await work()
    return this.#warnings.size === known ? [] : [...this.#warnings].slice(known)
  }

  annotate(key: string, value: string): void {
    const isValid = key.includes('/') && qualifiedNameErrors(key).length === 0
    if (isValid && !this.#annotations.has(key)) this.#annotations.set(key, value)
  }

  assume(text: string): void {
    this.#assumptions.add(text)
    this.observer?.assumed(text, this.#current.stage)
  }

  assumeValid(text: string): void {
    this.assume(text)
    this.observer?.notModelled?.(text)
  }

  dependsOnVersion(reason: string, path = ''): void {
    if (this.observer) this.observer.dependsOnVersion(reason, path)
    else this.#versionReason ??= reason
  }

  succeeded(code: number): ChainResult {
    if (this.#versionReason !== undefined) {
      this.begin('storage', 'Kubernetes version')
      return this.undecided(this.#versionReason)
    }
    const isOpen = this.#steps.some((step) => step.outcome === 'unknown')
    return this.#result(isOpen ? 'undecided' : 'admitted', { code, reason: '', message: '' })
  }

  undecided(reason: string): ChainResult {
    this.end({ outcome: 'unknown', reason })
    return {
      ...this.#result('undecided', { code: 0, reason: '', message: '' }),
      notModelled: reason,
    }
  }

  refused(status: ServerStatus): ChainResult {
    if (!this.#steps.some(isRefusal)) this.end({ outcome: 'denied', reason: status.message })
    // Among parallel calls the first to finish wins, unless the last one used up the time.
    const refusals = this.#steps.filter(isRefusal).sort((a, b) => a.ms - b.ms)
    const cause = refusals.at(this.remainingMs() > 0 ? 0 : -1)
    return {
      ...this.#result('refused', status),
      ...(cause && { refusedAt: this.#steps.indexOf(cause) }),
    }
  }

  #result(verdict: ChainResult['verdict'], status: ServerStatus): ChainResult {
    return {
      verdict,
      status,
      object: this.object,
      oldObject: this.oldObject,
      warnings: warningHeaders(this.#warnings),
      auditAnnotations: Object.fromEntries(this.#annotations),
      assumptions: [...this.#assumptions],
      steps: this.#steps,
      ms: this.#elapsedMs,
    }
  }
}

function isRefusal({ outcome }: TraceStep): boolean {
  return outcome === 'denied' || outcome === 'failed'
}

/**
 * The `Warning` headers that distinct texts become. Once their total is too long, all are cut,
 * those before as well, and further ones are added only while there is room.
 */
function warningHeaders(texts: Iterable<string>): string[] {
  let kept: string[][] = []
  let total = 0
  let isCutting = false
  for (const text of texts) {
    if (isCutting && total >= MAX_WARNINGS_CHARS) break
    const characters = isCutting ? cut([...text]) : [...text]
    // A header cannot carry a control character, so a warning of two lines is lost whole.
    if (text === '' || /\p{Cc}/u.test(characters.join(''))) continue
    kept.push(characters)
    total += characters.length
    if (isCutting || total <= MAX_WARNINGS_CHARS) continue
    isCutting = true
    kept = kept.map(cut)
    total = kept.flat().length
  }
  return kept.map((characters) => characters.join(''))
}

function cut(characters: string[]): string[] {
  return characters.slice(0, MAX_WARNING_CHARS)
}
