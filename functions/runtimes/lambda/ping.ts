import { isStored, listAdmissionVariables, type Platform } from '#functions/adapters/ports.ts'
import { readVariable } from '#functions/adapters/variables.ts'
import type { Phases } from '#functions/app.ts'
import type { App } from '#functions/middleware/http.ts'
import type { RefreshableApp } from '#functions/policy-bundle/refresher.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { type CompiledPolicy, getDraft, isImagePolicy, policyKey } from '#shared/policy/types.ts'
import { readAhead } from '#shared/read-ahead.ts'
import { atMost, withTimeout } from '#shared/timeout.ts'
import { warmUp } from '../warm-up.ts'
import type { LambdaFreezer } from './freezer.ts'

/** The next ping comes within this time, milliseconds: a schedule of five minutes is exact to a minute. */
const NEXT_PING_MS = 360_000

/**
 * The time for a ping's calls, milliseconds. A Pod that arrives during a ping needs another
 * instance, and the alarm on validate's duration begins at 2,500.
 */
const PING_TIMEOUT_MS = 2000

/** A ping ends this long before Lambda would stop the function, milliseconds. */
const ANSWER_MS = 250

/** The parts of an instance that a ping prepares. */
export interface PingedInstance {
  app: App & Partial<RefreshableApp>
  deployment: Deployment
  platform: Platform
  phases: Phases
  /** The same app, which also renews a stored Vault token on any request. */
  renewing: App
  freezer?: LambdaFreezer
}

const warmed = new WeakSet<PingedInstance>()

/**
 * Reads the keys, logins, secrets and policy bundle that would become due before the next ping, so
 * that a Pod does not wait for them, and sends the events that are queued. It never rejects, because
 * Lambda would count an error.
 */
export async function answerPing(
  pinged: PingedInstance,
  remainingMs: () => number,
): Promise<{ failures: string[] }> {
  const messages = new Set<string>()
  const note = (thrown: unknown) => void messages.add(toAdmissionError(thrown, 'the ping').message)
  await compileOnce(pinged).catch(note)
  const timeoutMs = Math.max(0, Math.min(PING_TIMEOUT_MS, remainingMs() - ANSWER_MS))
  // A sink reports its own failures.
  const sending = atMost(pinged.freezer?.resume() ?? Promise.resolve(), timeoutMs)
  await withTimeout(new AbortController().signal, timeoutMs, 'reading keys and logins', (signal) =>
    readWhatIsDue(pinged, readAhead(signal, NEXT_PING_MS), note),
  ).catch(note)
  await sending
  const failures = [...messages]
  if (failures.length > 0) pinged.platform.log({ level: 'warn', event: 'ping-failed', failures })
  return { failures }
}

/** The first ping has V8 compile the code of a review, so that the first Pod finds it ready. */
async function compileOnce(pinged: PingedInstance): Promise<void> {
  if (warmed.has(pinged)) return
  warmed.add(pinged)
  await warmUp(pinged.deployment, pinged.platform, pinged.phases)
}

async function readWhatIsDue(
  { app, renewing, deployment: { config }, platform, phases }: PingedInstance,
  signal: AbortSignal,
  note: (thrown: unknown) => void,
): Promise<void> {
  const readAll = (reads: (Promise<unknown> | undefined)[]) =>
    Promise.all(reads.map((read) => read?.catch(note)))
  const seals = phases['image-review'] === undefined
  const stored = listAdmissionVariables(config, { seals }).filter((name) => isStored(config, name))
  // The policy bundle comes first, because its policies name the keys.
  await readAll([
    app.refreshAhead?.(signal),
    renewVaultToken(renewing),
    ...stored.map((name) => readVariable(platform, name, signal)),
  ])
  const instance = app.getInstance?.()
  const policies = selectImagePolicies(instance?.loadPolicies() ?? [], config, seals)
  if (instance === undefined || policies.length === 0) return
  const { options } = instance
  // Under `onMissing: deny`, validate takes everything from the seal.
  const verifies = phases.validate === undefined || config.outcomes.onMissing !== 'deny'
  await readAll([
    seals ? options.keyRing?.current(options.now(), signal) : undefined,
    verifies ? readKeysAndLogins(options, policies, config, signal).then(readAll) : undefined,
  ])
}

async function renewVaultToken(app: App): Promise<void> {
  const renewals: Promise<void>[] = []
  const request = { method: 'GET', url: 'https://ping/livez', headers: new Map<string, string>() }
  await app.fetch(request, { body: '', waitUntil: (renewal) => renewals.push(renewal) })
  await Promise.all(renewals)
}

/** Starts a read for each signing key and each registry's login. It calls no registry. */
async function readKeysAndLogins(
  { live }: Pick<EngineOptions, 'live'>,
  policies: readonly CompiledPolicy[],
  config: Config,
  signal: AbortSignal,
): Promise<(Promise<unknown> | undefined)[]> {
  const { keys, credentials } = await live()
  const attestors = policies.flatMap((policy) => policy.attestors)
  return [
    ...attestors.map((attestor) => {
      const draft = getDraft(attestor)
      if (draft.kind !== 'cosign-key' || !('kms' in draft.key)) return undefined
      const { key, allVersions } = draft
      return allVersions ? keys?.loadVersions(key.kms, signal) : keys?.publicKey(key.kms, signal)
    }),
    ...listRegistries(policies, config).map((host) => credentials?.(host, '', signal)),
  ]
}

/**
 * Selects the image policies that some cluster applies in this function, because its role may not
 * read the keys of the others.
 */
function selectImagePolicies(
  policies: readonly CompiledPolicy[],
  { clusters }: Config,
  isWebhook: boolean,
): CompiledPolicy[] {
  return policies.filter(isImagePolicy).filter((policy) => {
    const has = (list: { policies?: readonly string[] } | undefined) =>
      list !== undefined && (list.policies?.includes(policyKey(policy)) ?? true)
    return clusters.some((cluster) => has(cluster) && (isWebhook || has(cluster.imageReview)))
  })
}

/** Lists the hosts that the providers or the policies' globs spell out. */
function listRegistries(policies: readonly CompiledPolicy[], { registries }: Config): string[] {
  const listed = registries.credentials.flatMap((each) => ('hosts' in each && each.hosts) || [])
  const matched = policies
    .flatMap((policy) => policy.matchImageReferences)
    .flatMap((each) => ('glob' in each && /^[\w.-]+(?=\/)/.exec(each.glob)?.[0]) || [])
  return [...new Set([...listed, ...matched])]
}
