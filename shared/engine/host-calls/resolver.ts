import { getRolloutKey } from '../../admission/rollout.ts'
import { toHostFault } from '../../cel/fault.ts'
import type { ContextSession } from '../../cluster/session.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { pinnedDigest, withoutDigest } from '../../image/pin.ts'
import { parseReference } from '../../image/reference.ts'
import type { JsonValue } from '../../json.ts'
import { once } from '../../lazy.ts'
import { BREAKER_OPEN_MS } from '../../limits/registry.ts'
import type { NamespaceState } from '../../policy/request-view.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { UnresponsiveTarget } from '../../registry/circuit-breaker.ts'
import type { RegistrySession, ResolvePurpose } from '../../registry/types.ts'
import type { Verifier } from '../../signature/types.ts'
import type { CallCache } from './call-cache.ts'
import { valueKey } from './call-parts.ts'
import type { VerificationQuery } from './settled.ts'
import type { Live, PullSecrets, Question, ResolverOptions, ValueQuestion } from './types.ts'
import { loadAttestors, type VerdictSource, Verifications } from './verifications.ts'

/**
 * One request's access to registries, key services and the cluster. It answers the call cache's
 * questions concurrently, over one registry session that limits its own connections. A question
 * that cannot be answered is settled as inconclusive.
 */
export class Resolver {
  /** When the request's seal was made, in epoch milliseconds. */
  sealedAt: number | undefined
  readonly #options: ResolverOptions
  readonly #verifications: Verifications
  #unresponsiveInSeal: readonly UnresponsiveTarget[] = []
  #readResolvedTags: (() => Promise<ReadonlyMap<string, string>>) | undefined
  #session: RegistrySession | undefined
  #sessionWithoutRetries: Promise<RegistrySession> | undefined
  readonly #optionalSessions: RegistrySession[] = []
  #verifier: Verifier | undefined
  #kmsCallsBefore = 0
  /** Match conditions and validations have call caches of their own, and must see the same. */
  readonly #contextValues = new Map<string, Promise<JsonValue | AdmissionError>>()
  #isInconclusive = false
  #context: ContextSession | undefined
  #opening: Promise<PullSecrets | undefined> | undefined
  /** Known once `#live` has returned. */
  #pullSecrets: PullSecrets | undefined

  constructor(options: ResolverOptions) {
    this.#options = options
    this.#verifications = new Verifications(options, {
      live: () => this.#live(),
      open: (policy) => this.#open(policy),
      openOptional: async ({ credentials }, signal) => {
        const session = await this.#openWithoutRetries(signal)
        return credentials === undefined ? session : session.withCredentials(credentials)
      },
      getScope: (policy) => this.#getScope(policy),
    })
  }

  /** Repositories and registries that did not answer this request. */
  get silent(): readonly UnresponsiveTarget[] {
    const targets = this.#session?.context.breaker?.targets
    return targets === undefined ? this.#unresponsiveInSeal : [...targets]
  }

  /**
   * Notes the seal's time, and takes over what a fresh seal names as unresponsive, so that this phase
   * does not wait for it again.
   */
  noteSeal(seal: { silent?: readonly UnresponsiveTarget[]; issuedAt: number } | undefined): void {
    this.sealedAt = seal?.issuedAt
    if (seal?.silent && this.#options.now() < seal.issuedAt + BREAKER_OPEN_MS)
      this.#unresponsiveInSeal = seal.silent
  }

  /** Takes over the tags that earlier calls about the request have resolved. They are read when one is needed. */
  noteResolvedTags(read: () => Promise<ReadonlyMap<string, string>>): void {
    this.#readResolvedTags = once(read)
  }

  /** Outside calls made so far, for the log line. */
  get calls(): Readonly<Record<string, number>> {
    return {
      registry: this.#optionalSessions.reduce(
        (sum, { calls }) => sum + calls,
        this.#session?.calls ?? 0,
      ),
      kms: (this.#verifier?.kmsCalls ?? 0) - this.#kmsCallsBefore,
      cacheHits: this.#verifications.cacheHits,
      ...this.#context?.calls,
    }
  }

  get skipsAttestors(): boolean {
    return this.#options.skipsAttestors
  }

  /** Known once a registry has been asked. */
  get hasMirrors(): boolean {
    return this.#verifier?.hasMirrors === true
  }

  /** True for a verdict that came from the cache. */
  isCached(settled: unknown): boolean {
    return this.#verifications.cached.has(settled)
  }

  /** Resolves a tag to its digest once per request, with the policy's credentials. Throws AdmissionError. */
  async resolve(tag: string, policy: CompiledPolicy, purpose?: ResolvePurpose): Promise<string> {
    const session = await this.#open(policy)
    // The seal does not say whether a mirror or the origin has answered.
    const needsOrigin = purpose !== 'write' && this.hasMirrors
    const resolved = needsOrigin ? undefined : (await this.#readResolvedTags?.())?.get(tag)
    return resolved ?? (await session.resolve(parseReference(tag), purpose)).descriptor.digest
  }

  /**
   * Resolves an image to its digest for a caller that can do without the answer: no call is tried
   * again, and none opens the circuit breaker. The first caller's signal ends all such calls.
   */
  async resolveOnce(
    image: string,
    { credentials }: CompiledPolicy,
    signal: AbortSignal,
  ): Promise<string> {
    this.#sessionWithoutRetries ??= this.#openWithoutRetries(signal)
    const session = await this.#sessionWithoutRetries
    const own = credentials === undefined ? session : session.withCredentials(credentials)
    return (await own.resolve(parseReference(image))).descriptor.digest
  }

  async #openWithoutRetries(signal: AbortSignal): Promise<RegistrySession> {
    const { registry } = await this.#live()
    const settings = {
      tries: 1,
      addLogins: this.#pullSecrets?.addLogins,
      memory: this.#options.memory,
    }
    const session = registry.session(signal, undefined, settings)
    this.#optionalSessions.push(session)
    return session
  }

  /** True if a rejected image is an index whose platforms would all verify. False if that is not found out quickly. */
  verifiesOnPlatforms(query: VerificationQuery): Promise<boolean> {
    return this.#verifications.verifiesOnPlatforms(query)
  }

  /** True once any question could not be answered. */
  get isInconclusive(): boolean {
    return this.#isInconclusive
  }

  /** Answers the questions and stores the results, failures included, in the call cache. */
  async settle(questions: readonly Question[], callCache: CallCache): Promise<void> {
    await Promise.all(
      questions.map(async (question) => {
        if (question.kind === 'inputs') {
          const { hashTexts } = await loadAttestors()
          callCache.settleInputs(question.texts, await hashTexts(question.texts))
        } else if (question.kind === 'signature' || question.kind === 'attestation') {
          await this.verify(question, callCache, 'anywhere')
        } else {
          const value = await this.#readValue(question)
          if (value instanceof AdmissionError) this.#noteError(value)
          callCache.settleValue(question, value)
        }
      }),
    )
  }

  async verify(query: VerificationQuery, callCache: CallCache, from: VerdictSource): Promise<void> {
    const settled = await this.#verifications.verify(query, from)
    if (settled?.status === 'inconclusive') this.#noteError(settled.error)
    if (settled !== undefined) callCache.settle(query, settled)
  }

  /** Verifies an attestation again, unless that was done in the last seconds. It stores no result. */
  recheck(query: VerificationQuery): ReturnType<Verifications['verify']> {
    return this.#verifications.verify(query, 'recent')
  }

  #noteError({ code }: AdmissionError): void {
    // "Not found" is a conclusive answer.
    if (code !== 'REGISTRY_NOT_FOUND') this.#isInconclusive = true
  }

  #readValue(question: ValueQuestion): Promise<JsonValue | AdmissionError> {
    if (question.kind === 'payload') return this.#verifications.readPayload(question)
    if (question.kind === 'platforms') return this.#verifications.listPlatforms(question)
    if (question.kind === 'tag') return this.#isCurrentTag(question)
    if (question.kind === 'data') return this.#data(question)
    const key = valueKey(question)
    const value = this.#contextValues.get(key) ?? this.#callContext(question)
    this.#contextValues.set(key, value)
    return value
  }

  async #data({
    image,
    policy,
    platform,
    node,
  }: Question & { kind: 'data' }): Promise<JsonValue | AdmissionError> {
    try {
      const { imageData } = await this.#live()
      if (imageData !== undefined) return imageData(image)
      const { readImageData, readRunnableData } = await import('./image-data.ts')
      const session = await this.#open(policy)
      const resolved = await session.resolve(parseReference(image))
      if (node !== undefined) return await readRunnableData(resolved, session, node)
      return await readImageData(resolved, session, platform?.digest)
    } catch (thrown) {
      return toAdmissionError(thrown, `reading the data of ${image}`)
    }
  }

  async #callContext({
    policy,
    call,
  }: Question & { kind: 'context' }): Promise<JsonValue | AdmissionError> {
    try {
      return await (await this.#contextSession()).answer(call, policy.namespace)
    } catch (thrown) {
      return toAdmissionError(thrown, call.name)
    }
  }

  /** A namespace of the cluster, for policies that read it. */
  async namespace(name: string): Promise<NamespaceState> {
    try {
      const object = await (await this.#contextSession()).namespace(name)
      return { status: 'known', object }
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'reading the namespace')
      this.#isInconclusive = true
      return {
        status: 'unknown',
        message: `namespace ${JSON.stringify(name)} is not known: ${error.message}`,
        fault: toHostFault(error),
      }
    }
  }

  /** A CRD of the cluster, or null. Throws AdmissionError. */
  async definition(name: string): Promise<JsonValue> {
    const args = ['apiextensions.k8s.io/v1', 'customresourcedefinitions', '', name]
    return (await this.#contextSession()).answer({ name: 'resource.Get', args }, undefined)
  }

  async #contextSession(): Promise<ContextSession> {
    const { context, cluster, signal, memory, now } = this.#options
    const [{ ContextSession }, ports] = await Promise.all([
      import('../../cluster/session.ts'),
      context(),
    ])
    this.#context ??= new ContextSession({ ports, cluster, signal, memory, now })
    return this.#context
  }

  /**
   * Whether the tag of a pinned image (`latest` if it has none) resolves to its digest now. A
   * missing tag cannot be told from a hidden one, so both are errors.
   */
  async #isCurrentTag({
    image,
    policy,
  }: Question & { kind: 'tag' }): Promise<boolean | AdmissionError> {
    try {
      return (await this.resolve(withoutDigest(image), policy)) === pinnedDigest(image)
    } catch (thrown) {
      return toAdmissionError(thrown, `resolving the tag of ${image}`)
    }
  }

  async #live(): Promise<Live> {
    const live = await this.#options.live()
    if (this.#verifier === undefined) {
      this.#verifier = live.verifier
      this.#kmsCallsBefore = live.verifier.kmsCalls
    }
    const { cluster, request, signal } = this.#options
    if (request !== undefined && live.openPullSecrets !== undefined) {
      this.#opening ??= live.openPullSecrets(cluster, request, signal)
      this.#pullSecrets = await this.#opening
    }
    return live
  }

  async #open({ credentials }: CompiledPolicy): Promise<RegistrySession> {
    const { registry } = await this.#live()
    const { signal, cluster, timeMs, memory, request } = this.#options
    const { scope = cluster, addLogins } = this.#pullSecrets ?? {}
    const requester = { cluster: scope, timeMs, silent: this.#unresponsiveInSeal }
    this.#session ??= registry.session(signal, requester, {
      addLogins,
      memory,
      rollout: request && getRolloutKey(request),
    })
    return credentials === undefined ? this.#session : this.#session.withCredentials(credentials)
  }

  /**
   * The scope in which verdicts are shared: one cluster and one set of logins. A registry may hide
   * from one login what it shows to another, so neither "verified" nor "no signature found" carries
   * over.
   */
  #getScope({ credentials }: CompiledPolicy): string {
    const cluster = this.#pullSecrets?.scope ?? this.#options.cluster
    return credentials === undefined ? cluster : JSON.stringify([cluster, credentials])
  }
}
