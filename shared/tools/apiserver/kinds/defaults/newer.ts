import { stringAt } from '../../../../json/fields.ts'
import { getPullPolicy } from './pod.ts'
import type { DefaultsTable } from './rule.ts'

/** The defaults that later versions than that of the types have added, by their first version. */
const NEWER_DEFAULTS: readonly (readonly [since: number, defaults: DefaultsTable])[] = [
  [
    35,
    {
      'core/v1.ImageVolumeSource': (image) => ({
        pullPolicy: getPullPolicy(stringAt(image, 'reference')),
      }),
    },
  ],
  [37, { 'apps/v1.RollingUpdateStatefulSetStrategy': { maxUnavailable: 1 } }],
]

export function getNewerDefaults(minor: number): DefaultsTable {
  const tables = NEWER_DEFAULTS.filter(([since]) => since <= minor).map(([, table]) => table)
  return Object.assign({}, ...tables)
}
