import type { Platform, SharedBundle } from '#functions/adapters/ports.ts'
import { readTimeout, timeLeftMs } from '#functions/middleware/deadline.ts'
import type { App, Bindings, Reply, RequestLike } from '#functions/middleware/http.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import type { PolicyBundleConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { POLICY_BUNDLE_RETRY_MS, POLICY_BUNDLE_THAW_WAIT_MS } from '#shared/limits/policy-bundle.ts'
import { getLeadMs } from '#shared/read-ahead.ts'
import { atMost } from '#shared/timeout.ts'
import { type Accepted, acceptPayload, adoptPayload, checkExpiry, isNewer } from './accept.ts'
import { CatchUp } from './catch-up.ts'
import { openBundle } from './envelope.ts'
import { asBundleError, readInTime } from './errors.ts'
import { type BundleKey, createBundleKey } from './key.ts'
import { type RefreshResult, toBundleRecord, toRefreshResult } from './report.ts'
import { getWaitMs, RefreshSchedule } from './schedule.ts'
import { describeSource, fetchBundle } from './source/fetch.ts'

export interface FollowOptions {
  /** The deployment embedded at build time. */
  deployment: Deployment
  platform: Platform
  /** The phases that the app serves, for the log. */
  phases: readonly string[]
  /** Builds the app for a set of policies. */
  build: (deployment: Deployment) => App
}

export interface RefreshableApp extends App {
  /** Fetches the policy bundle if that is due, for a server that has time between requests. */
  refresh(): Promise<BundleState>
  /**
   * Fetches the policy bundle for a ping, if it would become due before the next one. A failure is
   * thrown, and neither counts in a metric nor keeps a review from trying.
   */
  refreshAhead(signal: AbortSignal): Promise<void>
}

export interface BundleState {
  /** False while it has no valid policies. */
  hasPolicies: boolean
  /** The sequence of the policy bundle in use, if there is one. */
  sequence: number | undefined
  /** The last successful refresh, or else the start. Epoch milliseconds. */
  confirmedAt: number
}

/**
 * Keeps policies up to date and routes each request to the app for the current ones. Throws
 * TypeError for a config without a `policyBundle`.
 */
export function createRefresher(options: FollowOptions): RefreshableApp {
  const { policyBundle } = options.deployment.config
  if (policyBundle === undefined) throw new TypeError('the config has no policyBundle')
  return new PolicyRefresher(options, policyBundle)
}

/** The policy bundle in use and the app built from it. */
interface InUse {
  accepted: Accepted
  app: App
  etag: string | undefined
}

/**
 * Holds settled values only: the current app and when to refresh next. Each refresh runs within the
 * request that started it, and no request awaits another's promise. Workers forbid that, and on
 * other platforms the other request may be killed silently.
 */
class PolicyRefresher implements RefreshableApp {
  readonly #options: FollowOptions
  readonly #settings: PolicyBundleConfig
  readonly #key: BundleKey
  readonly #embedded: App
  readonly #now: () => number
  readonly #catchUp: CatchUp | undefined
  #inUse: InUse | undefined
  /** Why the latest refresh has failed, if it has. */
  #error: AdmissionError | undefined
  /** The time of the last successful refresh, or of the refresher's creation. */
  #confirmedAt: number
  readonly #schedule = new RefreshSchedule()
  /** Of the latest refresh that no review has waited for, until a refresh ends with a result. */
  #isCutShort: (() => boolean) | undefined

  constructor(options: FollowOptions, settings: PolicyBundleConfig) {
    const { deployment, platform, build } = options
    this.#options = options
    this.#settings = settings
    this.#key = createBundleKey(settings, deployment.config, platform)
    this.#embedded = build(deployment)
    this.#now = platform.now ?? Date.now
    this.#confirmedAt = this.#now()
    this.#catchUp =
      platform.serverBundles &&
      new CatchUp(platform.serverBundles, {
        sequence: () => this.#inUse?.accepted.payload.sequence,
        adopt: (bundle) => this.#adopt(bundle),
        now: this.#now,
      })
  }

  async fetch(request: RequestLike, bindings: Bindings): Promise<Reply> {
    // Health probes neither trigger nor wait for a refresh.
    if (request.method !== 'POST') return this.#app().fetch(request, bindings)
    const timeout = readTimeout(request)
    const started = this.#now()
    const mustWait = this.#lacksPolicies(started)
    // Without a wait, a quiet instance would freeze every refresh of a store that is some way off.
    const isLate = !mustWait && this.#isCutShort !== undefined
    const refresh = this.#schedule.isDue(started)
      ? this.#refresh(started, mustWait || isLate)
      : undefined
    if (isLate && refresh !== undefined)
      await atMost(refresh, Math.min(POLICY_BUNDLE_THAW_WAIT_MS, getWaitMs(timeout, bindings)))
    if (mustWait) {
      const ms = getWaitMs(timeout, bindings)
      if (refresh !== undefined) await atMost(refresh, ms)
      else if (this.#schedule.isInitial) await this.#schedule.awaitInitialRefresh(ms)
    }
    const arrivedAt = started - (bindings.waitedMs ?? 0)
    const leftMs = () => timeLeftMs({ timeout, waitedMs: this.#now() - arrivedAt })
    const isBehind = this.#catchUp !== undefined && !(await atMost(this.#catchUp.run(), leftMs()))
    const waitedMs = this.#now() - arrivedAt
    const isStrict = this.#settings.onUnavailable === 'deny'
    const isUnavailable = isBehind || (isStrict && this.#lacksPolicies(this.#now()))
    const refused = isUnavailable ? policiesUnavailable(bindings, this.#error) : undefined
    // A refusal must not carry the policy set hash of an expired policy bundle.
    const app = refused === undefined ? this.#app() : this.#embedded
    const isFallback = app === this.#embedded
    const { sequence, expiresAt } = (isFallback ? undefined : this.#inUse?.accepted.payload) ?? {}
    const reply = await app.fetch(request, {
      ...bindings,
      waitedMs,
      refused,
      isFallback,
      bundleError: this.#error,
      sequence,
      expiresAt,
    })
    if (refresh !== undefined) bindings.waitUntil?.(refresh, leftMs())
    return reply
  }

  async refresh(): Promise<BundleState> {
    await this.#catchUp?.run()
    const started = this.#now()
    if (this.#schedule.isDue(started)) await this.#refresh(started, true)
    const isBehind = (await this.#catchUp?.run()) === false
    return {
      hasPolicies: !isBehind && !this.#lacksPolicies(this.#now()),
      sequence: this.#inUse?.accepted.payload.sequence,
      confirmedAt: this.#confirmedAt,
    }
  }

  async refreshAhead(signal: AbortSignal): Promise<void> {
    const started = this.#now()
    if (!this.#schedule.isDue(started + getLeadMs(signal))) return
    const where = describeSource(this.#settings.source)
    const outcome = await this.#outcome(where, (limited) => this.#fetchNewer(limited), signal)
    if ('error' in outcome) throw outcome.error
    this.#confirmedAt = this.#now()
    this.#isCutShort = undefined
    this.#schedule.end(started, this.#settings.refreshSeconds * 1000)
    if (outcome.kind === 'swapped') this.#report(outcome, this.#confirmedAt)
  }

  getInstance() {
    return this.#app().getInstance?.()
  }

  /** The app for a request that arrives now. */
  #app(): App {
    return this.#inUse?.app ?? this.#embedded
  }

  #isExpired(now: number): boolean {
    const { expiresAt = Number.POSITIVE_INFINITY } = this.#inUse?.accepted.payload ?? {}
    return now >= expiresAt
  }

  /** True if there are no valid policies, or only the embedded ones before the first refresh. */
  #lacksPolicies(now: number): boolean {
    if (this.#settings.onUnavailable === 'embedded') return this.#schedule.isInitial
    return this.#inUse === undefined || this.#isExpired(now)
  }

  /**
   * Fetches the policy bundle and switches to it if it is accepted. Never rejects. One that was
   * waited for has had all the time that a review can give, so a freeze is no excuse for it.
   */
  async #refresh(started: number, isAwaited: boolean): Promise<void> {
    this.#schedule.begin(started)
    const isCutShort = isAwaited ? undefined : this.#options.platform.freezer?.watch()
    this.#isCutShort = isCutShort
    const where = describeSource(this.#settings.source)
    const outcome = await this.#outcome(where, (signal) => this.#fetchNewer(signal))
    const isLatest = this.#isCutShort === isCutShort
    if (outcome.kind === 'failed' && outcome.error.status === undefined && isCutShort?.()) {
      if (isLatest) this.#schedule.cancel()
      return
    }
    if (isLatest) this.#isCutShort = undefined
    const succeeded = outcome.kind === 'swapped' || outcome.kind === 'current'
    const now = this.#now()
    if (succeeded) this.#confirmedAt = now
    const intervalMs = this.#settings.refreshSeconds * 1000
    this.#schedule.end(
      started,
      succeeded ? intervalMs : Math.min(intervalMs, POLICY_BUNDLE_RETRY_MS),
    )
    this.#report(outcome, now)
  }

  /** Switches to the server's policy bundle, after verifying it like one from the store. */
  async #adopt({ file, sequence }: SharedBundle): Promise<void> {
    const { deployment, build } = this.#options
    const outcome = await this.#outcome(
      `policy bundle ${sequence} of this server`,
      async (signal) => {
        const payload = await openBundle(utf8(file), this.#key, signal)
        const accepted = await adoptPayload(payload, deployment)
        return { accepted, app: build(accepted.deployment), etag: undefined }
      },
    )
    this.#report(outcome, this.#now())
  }

  async #outcome(
    where: string,
    find: (signal: AbortSignal) => Promise<InUse | undefined>,
    signal = new AbortController().signal,
  ): Promise<RefreshResult> {
    try {
      const found = await readInTime(signal, where, find)
      const isSwapped = found !== undefined && this.#swap(found)
      this.#error = undefined
      return { kind: isSwapped ? 'swapped' : 'current', accepted: this.#inUse?.accepted }
    } catch (thrown) {
      this.#error = asBundleError(thrown, where)
      return toRefreshResult(this.#error, this.#inUse?.accepted)
    }
  }

  /** Fetches and checks the policy bundle and builds its app. Undefined if it is already in use. */
  async #fetchNewer(signal: AbortSignal): Promise<InUse | undefined> {
    const { deployment, platform, build } = this.#options
    const { config } = deployment
    const known = this.#inUse
    const fetched = await fetchBundle(this.#settings, known?.etag, { config, platform, signal })
    if (fetched.status === 'unchanged') {
      // An unchanged policy bundle may have expired since.
      if (known !== undefined) checkExpiry(known.accepted.payload, this.#now())
      return undefined
    }
    const payload = await openBundle(fetched.file, this.#key, signal)
    const accepted = await acceptPayload(payload, config, known?.accepted, this.#now(), deployment)
    if (accepted === undefined) {
      // The same payload was uploaded again.
      if (known !== undefined) known.etag = fetched.etag
      return undefined
    }
    signal.throwIfAborted()
    await this.#share(accepted, fetched.file)
    return { accepted, app: build(accepted.deployment), etag: fetched.etag }
  }

  /**
   * Tells the server of a policy bundle before it is used here, so that it outlives this process.
   * Throws `POLICY_BUNDLE_REFUSED` if the server has a newer one.
   */
  async #share(accepted: Accepted, file: Uint8Array): Promise<void> {
    const { hash, payload } = accepted
    const newest = await this.#options.platform.serverBundles?.newest({
      sequence: payload.sequence,
      hash,
      file: fromUtf8(file),
    })
    if (newest !== undefined) isNewer(accepted, { hash: newest.hash, payload: newest })
  }

  /**
   * Compares again, synchronously with the swap, as another refresh may have finished meanwhile.
   */
  #swap(found: InUse): boolean {
    if (!isNewer(found.accepted, this.#inUse?.accepted)) return false
    this.#inUse = found
    return true
  }

  #report(outcome: RefreshResult, now: number): void {
    const { platform, phases, deployment } = this.#options
    const metrics = platform.metrics === true && deployment.config.metrics !== false
    // An unchanged policy bundle is logged only for its age metric.
    if (outcome.kind === 'current' && !metrics) return
    const phase = phases.join('+')
    const ageMs = now - this.#confirmedAt
    platform.log(toBundleRecord(outcome, { phase, ageMs, now, metrics }))
  }
}

/** Only the check of `deploy` is told why a bundle was refused, since that names policies and keys. */
function policiesUnavailable({ trustedCaller }: Bindings, error?: AdmissionError): AdmissionError {
  const isTold = trustedCaller && error?.code === 'POLICY_BUNDLE_REFUSED'
  return new AdmissionError(
    'POLICY_BUNDLE_UNAVAILABLE',
    isTold ? error.message : 'the policies are not available; see the function log',
  )
}
