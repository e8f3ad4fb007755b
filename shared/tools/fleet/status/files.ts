import type { ClusterConfig } from '../../../deployment/config.ts'
import { ENDS_SOON_MS, endsSoon } from '../../../limits/exceptions.ts'
import { denies } from '../../../policy/decide.ts'
import { isOnTrial } from '../../../policy/trial.ts'
import { type CompiledPolicy, compareTexts, policyKeys } from '../../../policy/types.ts'
import { addPolicies, fail, note, type Problem } from '../inspect/problems.ts'
import { findUnverifiedRewrites } from '../rewrites.ts'
import type { ClusterStatus } from './report.ts'

/** Sorts a cluster's policies into those that deny, and those that only audit or warn. */
export function listActions(policies: readonly CompiledPolicy[], { mode }: ClusterConfig) {
  const isEnforced = (policy: CompiledPolicy) => mode !== 'audit' && denies(policy)
  return {
    deny: policyKeys(policies.filter(isEnforced)),
    audit: policyKeys(policies.filter((policy) => !isEnforced(policy))),
  }
}

/**
 * Lists the cluster's exceptions that end soon, the earliest first. `now` is epoch milliseconds.
 */
export function listEndingExceptions(
  policies: readonly CompiledPolicy[],
  { exceptions: enabled }: ClusterConfig,
  now: number,
): ClusterStatus['exceptions'] {
  const all = policies.flatMap(({ exceptions }) => exceptions)
  return [...new Map(all.map(({ name, expiresAt }) => [name, expiresAt]))]
    .flatMap(([name, at]) =>
      at !== undefined && endsSoon(at, now) && (enabled?.includes(name) ?? true)
        ? { name, expiresAt: new Date(at).toISOString() }
        : [],
    )
    .sort((a, b) => compareTexts(a.expiresAt, b.expiresAt))
}

/** Lists the settings in the files that admit without a check, and those that end soon. */
export function listFileProblems(
  { files, exceptions }: Pick<ClusterStatus, 'files' | 'exceptions'>,
  policies: readonly CompiledPolicy[],
  cluster: ClusterConfig,
  now: number,
): Problem[] {
  const { mode, notAfter, imageReview, webhooks } = cluster
  const onTrial = policyKeys(policies.filter(isOnTrial))
  const ignoring = policyKeys(
    policies.filter(({ failurePolicy }) => failurePolicy === 'Ignore'),
  ).filter((key) => files.deny.includes(key))
  const left = notAfter === undefined ? Number.POSITIVE_INFINITY : Date.parse(notAfter) - now
  const extend = 'extend notAfter in the config, and deploy'
  return [
    mode === 'audit'
      ? note('audit-only', 'the cluster has mode: audit, so nothing is denied')
      : files.audit.length > 0 &&
        addPolicies(note('audit-only', 'these policies do not deny'), files.audit),
    webhooks?.forceIgnore
      ? note(
          'failing-open',
          'webhooks.forceIgnore is set, so everything is admitted while the functions are down',
        )
      : ignoring.length > 0 &&
        addPolicies(
          note(
            'failing-open',
            'with failurePolicy: Ignore, these policies admit everything while the functions are down',
          ),
          ignoring,
        ),
    onTrial.length > 0 &&
      !webhooks?.forceIgnore &&
      addPolicies(
        note('failing-open', 'these policies are on trial, so their webhooks fail open'),
        onTrial,
      ),
    imageReview !== undefined &&
      note(
        'not-tested',
        'image reviews were not tested, because the functions answer a test with a warning, which ImagePolicyWebhook drops',
      ),
    ...exceptions.map(({ name, expiresAt }) =>
      note(
        'exception-ends',
        `exception ${name} expires at ${expiresAt}`,
        'run `countersign audit` to see what depends on it',
      ),
    ),
    left <= 0
      ? fail('access-ends', `the cluster's access to the functions expired at ${notAfter}`, extend)
      : left <= ENDS_SOON_MS &&
        note('access-ends', `the cluster's access to the functions expires at ${notAfter}`, extend),
  ].filter((problem) => problem !== false)
}

export async function noteRewrites(
  policies: readonly CompiledPolicy[],
  now: number,
): Promise<Problem[]> {
  const found = await findUnverifiedRewrites(policies, now)
  return found.map(({ policy, message }) =>
    note('rewrite-not-verified', `MutatingPolicy ${policy.name}: ${message}`),
  )
}
