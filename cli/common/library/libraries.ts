import { badInput } from '#cli/common/errors.ts'
import type { Control } from '#shared/tools/controls/control.ts'
import { GOOD_PRACTICES } from '#shared/tools/controls/good-practices.ts'
import { BASELINE, RESTRICTED } from '#shared/tools/controls/pod-security.ts'

export interface BuiltinLibrary {
  name: string
  description: string
  controls: readonly Control[]
}

export const LIBRARIES: readonly BuiltinLibrary[] = [
  {
    name: 'baseline',
    description: 'Pod Security Standards 1.34: prevents known privilege escalations',
    controls: BASELINE,
  },
  {
    name: 'restricted',
    description: 'Pod Security Standards 1.34: baseline, and hardened containers',
    controls: [...BASELINE, ...RESTRICTED],
  },
  {
    name: 'good-practices',
    description: 'Images, resources, probes, RBAC, Services and disruption budgets',
    controls: GOOD_PRACTICES,
  },
]

/** Throws `CONFIG_INVALID` if no library has the name. */
export function findLibrary(name: string): BuiltinLibrary {
  const found = LIBRARIES.find((each) => each.name === name)
  if (found) return found
  const names = LIBRARIES.map((each) => each.name).join(', ')
  throw badInput(`no built-in library is named ${JSON.stringify(name)}; use one of ${names}`)
}
