import { migratableKind } from '#shared/policy/document/foreign.ts'
import { listSupportHints } from './kyverno/legacy-support.ts'
import { listWrittenRules, verifiesImages } from './kyverno/rules.ts'
import type { Migration } from './migration.ts'
import type { Origin } from './notes.ts'
import type { MigrationOptions } from './plan.ts'

const UNREAD_SETTINGS =
  "Kyverno's own settings are not read. If its ConfigMap has more resourceFilters or excluded users than by default, add them to the migrated policies."

/** The first 1.x release of Kyverno whose `verifyImages` uses a Pod's pull secrets. */
const FIRST_MINOR_WITH_PULL_SECRETS = 18

/** What the user has to know about all policies of a run, which no line of the input shows. */
export function listHints(
  origins: readonly Origin[],
  { policies, rules }: Pick<Migration, 'policies' | 'rules'>,
  options: MigrationOptions,
): string[] {
  const { kyvernoVersion, validate } = options
  const kinds = new Set(origins.map(({ object }) => migratableKind(object.value)))
  const isOldKyverno = kyvernoVersion && kyvernoVersion.minor < FIRST_MINOR_WITH_PULL_SECRETS
  const hasImageRules = origins.flatMap(listWrittenRules).some(({ rule }) => verifiesImages(rule))
  const verifiers = [
    ...(kinds.has('policy-controller') ? ['policy-controller'] : []),
    ...(kinds.has('kyverno') && !isOldKyverno && (hasImageRules || !validate)
      ? [`Since 1.${FIRST_MINOR_WITH_PULL_SECRETS}, Kyverno`]
      : []),
  ]
  return [
    ...verifiers.map(
      (verifier) =>
        `${verifier} logs in with each Pod's imagePullSecrets. Private images are denied until the config has clusters[].pullSecrets or registries.credentials.`,
    ),
    ...(policies.some(({ kind }) => !kind.includes('Image')) ? [UNREAD_SETTINGS] : []),
    ...listSupportHints(rules, options),
  ]
}
