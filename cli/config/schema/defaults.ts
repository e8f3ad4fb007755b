import * as z from 'zod'
import {
  DEFAULTS_VERSIONS,
  type DefaultsVersion,
  hasDefault,
  NEWEST_DEFAULTS,
} from '#shared/deployment/defaults.ts'

export const DEFAULTS = z.enum(DEFAULTS_VERSIONS, { error: ({ input }) => describeBadValue(input) })

function describeBadValue(value: unknown): string {
  // YAML reads 0.10 without quotes as the number 0.1.
  if (typeof value === 'number') return `expected a version in quotes, such as "${NEWEST_DEFAULTS}"`
  const isNewer =
    typeof value === 'string' &&
    /^\d+\.\d+$/.test(value) &&
    value.localeCompare(NEWEST_DEFAULTS, 'en', { numeric: true }) > 0
  return isNewer
    ? `"${value}" is newer than this program, which knows the defaults up to "${NEWEST_DEFAULTS}": upgrade Countersign`
    : `expected ${DEFAULTS_VERSIONS.map((each) => `"${each}"`).join(' or ')}`
}

/** The keys that `defaults` can set, with their values. */
const KEYS_OF_DEFAULTS = {
  staleWebhooks: 'evaluate',
  trialUntilDeny: true,
  deployCheck: 'stop',
} as const

/** Adds the keys that the document's `defaults` selects. A key that the document names wins. */
export function applyDefaults<T extends { defaults?: DefaultsVersion }>(document: T): T {
  const selected = Object.entries(KEYS_OF_DEFAULTS).filter(([key]) =>
    hasDefault(document.defaults, key as keyof typeof KEYS_OF_DEFAULTS),
  )
  return { ...Object.fromEntries(selected), ...document }
}
