import { RETIRED_KEYS } from '#cli/config/schema/retired.ts'
import type { Finding } from './finding.ts'

/** These are notes, because an older Countersign that reads the same config takes its rules from these keys. */
export function findRetiredKeys(file: string, retired: Record<string, unknown> = {}): Finding[] {
  const keys = Object.keys(retired)
  if (keys.length === 0) return []
  const effects = keys.map((key) => `\`${key}\` has no effect, because ${RETIRED_KEYS[key]}`)
  const fix = `Delete ${keys.length === 1 ? 'the key' : 'these keys'} once everything that reads this config is upgraded, such as CI and servers (docs/guides/upgrading.md#retired-keys)`
  return [{ path: file, message: effects.join('; '), fix }]
}
