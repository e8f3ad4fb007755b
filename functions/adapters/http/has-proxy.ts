import type { EnvVars } from '../variables.ts'

/** True if a variable names a proxy. It is apart from the code that it decides on loading. */
export function hasProxy(env: EnvVars): boolean {
  return Boolean(env.HTTPS_PROXY || env.https_proxy || env.HTTP_PROXY || env.http_proxy)
}
