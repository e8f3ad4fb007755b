interface Deviation {
  reason: string
  /** Where the result may differ. Everything else still has to agree. */
  fields: readonly string[]
}

const VERDICT = ['allowed', 'status', 'details', 'calls', 'auditAnnotations']

const NO_AUTHENTICATION: Deviation = {
  reason: 'the status comes from authentication, after admission',
  fields: ['object.status'],
}

/** The recorded requests that the chain answers differently, by area and name. */
export const CHAIN_DEVIATIONS: Readonly<Record<string, Deviation>> = {
  'order: user without the right: 403 and no webhook': {
    reason: 'the request is taken to be authorized',
    fields: VERDICT,
  },
  'operation: server-side apply with a conflict: 409 and no webhook': {
    reason: 'a stored object that is given without managed fields has no owners to conflict with',
    fields: VERDICT,
  },
  'patch: a patch that spoils managedFields is taken back for that part, with a warning': {
    reason: 'managed fields are not simulated, so operations on them are skipped',
    fields: ['warnings'],
  },
  'patch: custom resource: an integer above 2^63 becomes a float': {
    reason: 'the annotation has the number as it was parsed, not as it was spelled',
    fields: ['auditAnnotations[patch.'],
  },
  'subresource: pods/log is a read: no webhook': {
    reason: 'no log is read',
    fields: ['status.code'],
  },
  'subresource: serviceaccounts/token: CREATE of a TokenRequest': NO_AUTHENTICATION,
  'exempt: SelfSubjectReview is sent to webhooks in this version': NO_AUTHENTICATION,
  'exempt: TokenReview is sent to webhooks in this version': NO_AUTHENTICATION,
}
