import { pod } from '../objects.ts'
import { binding, yamlOf } from '../scanned.ts'

export const POD = yamlOf(pod())

export const actions = (...validationActions: string[]) => binding('p', { validationActions })
