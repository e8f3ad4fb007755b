/** Why a call did not reach a registry. */
export const NETWORK_SAYS = {
  notPublic: 'not a public host name',
  proxyWantsLogin: /proxy \S+ answered 407 .* check the login/,
  proxyRefusesLogin: /answered 40[17] .* the login/,
  proxyDown: /proxy \S+ failed: ECONNREFUSED/,
  invalidProxy: 'is not a valid proxy address',
  needsLogin: 'the registry requires a login',
  noAccept: 'did not get the Accept header',
  noWorker: 'skipping the Worker',
}
