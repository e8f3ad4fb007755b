import type { Config } from '#shared/deployment/config.ts'
import { NEWEST_DEFAULTS } from '#shared/deployment/defaults.ts'
import type { Diagnostic } from '#shared/errors.ts'

/** Returns one note if the config lacks a line that `init` writes. Any value of `pin` is a choice. */
export function findAbsentKeys(file: string, { defaults, clusters }: Config): Diagnostic[] {
  const effects: string[] = []
  if (defaults !== NEWEST_DEFAULTS)
    effects.push(
      `without \`defaults: "${NEWEST_DEFAULTS}"\`, keys that are not set have older defaults, which are less safe`,
    )
  if (clusters.some(({ pin }) => pin === undefined))
    effects.push(
      'without `pin: pods`, images are also pinned to digests in workloads, which Helm, Terraform and GitOps tools can report as drift',
    )
  if (effects.length === 0) return []
  const next =
    'Before you add a line, read docs/guides/upgrading.md#settings-that-an-older-project-lacks'
  return [{ path: file, message: `${effects.join('; ')}. ${next}` }]
}
