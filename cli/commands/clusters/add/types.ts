import { LOGINS, type LoginWord } from '#cli/common/logins/login-rbac.ts'
import type { CommonFlags } from '../carry-out.ts'
import type { Store } from '../credentials.ts'

/** What `--with` can create: a login, or the verified list. */
export type WithWord = LoginWord | 'replacements'

export const WITH_WORDS = [...Object.keys(LOGINS), 'replacements'] as readonly WithWord[]

export interface AddFlags extends CommonFlags {
  all?: true
  context?: string
  with?: WithWord[]
  pullSecretNamespaces?: string[]
  testNamespace?: string
  store?: Store
  exclusions: boolean
}

export function listWantedLogins(flags: AddFlags): LoginWord[] {
  return (flags.with ?? []).filter((word) => word !== 'replacements')
}
