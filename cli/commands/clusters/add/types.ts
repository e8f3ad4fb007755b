import type { LoginWord } from '#cli/common/logins/login-rbac.ts'
import type { CommonFlags } from '../carry-out.ts'
import type { Store } from '../credentials.ts'

export interface AddFlags extends CommonFlags {
  all?: true
  context?: string
  with?: LoginWord[]
  pullSecretNamespaces?: string[]
  testNamespace?: string
  store?: Store
  exclusions: boolean
}
