/** The keys of a cluster that each hold a login to its API server. */
export const LOGIN_NAMES = ['api', 'events', 'pullSecrets', 'controller'] as const

export type LoginName = (typeof LOGIN_NAMES)[number]
