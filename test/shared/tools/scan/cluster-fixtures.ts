import { pod } from './objects.ts'
import { about, policy, yamlOf } from './scanned.ts'

export const POD = yamlOf(pod())

export const WIDGET = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w' } }

export const gate = policy('p', 'params.isOpen == true', {
  ...about(['pods']),
  paramKind: { apiVersion: 'example.com/v1', kind: 'Widget' },
})

export const params = (isOpen: boolean, name = 'w') => ({ ...WIDGET, metadata: { name }, isOpen })
