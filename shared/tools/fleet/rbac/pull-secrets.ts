import { AdmissionError } from '../../../errors.ts'
import { OWN_NAMESPACE, type Rights } from './account.ts'

/** The rights to get pull secrets. RBAC cannot select Secrets by their type. Throws `CONFIG_INVALID`. */
export function getPullSecretRights(settings: {
  namespaces: readonly string[]
  names?: readonly string[]
}): Rights {
  const { namespaces, names } = settings
  if (namespaces.includes(OWN_NAMESPACE)) {
    const message = `pullSecrets.namespaces has ${OWN_NAMESPACE}, whose Secrets are the tokens of the other logins: remove it`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const get = { apiGroups: [''], verbs: ['get'] }
  const rules = [
    { ...get, resources: ['serviceaccounts'] },
    { ...get, resources: ['secrets'], ...(names && { resourceNames: names }) },
  ]
  const note = 'this grants every Secret of these namespaces; set pullSecrets.names to grant fewer'
  return {
    grants: namespaces.map((namespace) => ({ namespace, rules })),
    notes: names === undefined ? [note] : [],
  }
}
