import * as z from 'zod'
import { DEFAULTS_VERSIONS, type DefaultsVersion, hasDefault } from '#shared/deployment/defaults.ts'

const NEWEST = DEFAULTS_VERSIONS.at(-1)

export const DEFAULTS = z.enum(DEFAULTS_VERSIONS, { error: ({ input }) => describeBadValue(input) })

function describeBadValue(value: unknown): string {
  // YAML reads 0.10 without quotes as the number 0.1.
  if (typeof value === 'number') return `expected a version in quotes, such as "${NEWEST}"`
  const isNewer =
    typeof value === 'string' &&
    /^\d+\.\d+$/.test(value) &&
    value.localeCompare(`${NEWEST}`, 'en', { numeric: true }) > 0
  return isNewer
    ? `"${value}" is newer than this program, which knows the defaults up to "${NEWEST}": upgrade Countersign`
    : `expected ${DEFAULTS_VERSIONS.map((each) => `"${each}"`).join(' or ')}`
}

/** The keys that `defaults` can set, with their values. */
export const KEYS_OF_DEFAULTS = {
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
