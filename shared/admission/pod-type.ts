// These are not in workloads.ts, because validate loads that file at its start.

/** The members that say that a request is about a Pod. */
export const POD_TYPE = {
  kind: { group: '', version: 'v1', kind: 'Pod' },
  resource: { group: '', version: 'v1', resource: 'pods' },
}

/** The same with the type that the client asked for, which an API server sends too. */
export const REQUESTED_POD_TYPE = {
  ...POD_TYPE,
  requestKind: POD_TYPE.kind,
  requestResource: POD_TYPE.resource,
}
