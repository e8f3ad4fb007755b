import { migratableKind } from '#shared/policy/document/foreign.ts'
import type { Origin } from './notes.ts'
import type { SourceVersion } from './versions.ts'

/** The first 1.x release of Kyverno whose `verifyImages` uses a Pod's pull secrets. */
const FIRST_MINOR_WITH_PULL_SECRETS = 18

/** What the config needs for all policies of a run, which no line of the input shows. */
export function listHints(
  origins: readonly Origin[],
  kyvernoVersion: SourceVersion | undefined,
): string[] {
  const kinds = new Set(origins.map(({ object }) => migratableKind(object.value)))
  const isOldKyverno = kyvernoVersion && kyvernoVersion.minor < FIRST_MINOR_WITH_PULL_SECRETS
  return [
    ...(kinds.has('policy-controller') ? ['policy-controller'] : []),
    ...(kinds.has('kyverno') && !isOldKyverno
      ? [`Since 1.${FIRST_MINOR_WITH_PULL_SECRETS}, Kyverno`]
      : []),
  ].map(
    (verifier) =>
      `${verifier} logs in with each Pod's imagePullSecrets. Private images are denied until the config has clusters[].pullSecrets or registries.credentials.`,
  )
}
