import { hashToken } from '#cli/common/logins/token.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { hashDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'

/** The simulated functions open no port, so their token need not be secret. */
export const LOCAL_TOKEN = 'token'
/** Requests to this API server are answered from the given objects. */
export const LOCAL_SERVER = 'https://simulated-cluster.invalid'
const KEY_VARIABLE = 'COUNTERSIGN_SIMULATION_KEY'

/** A sealing key for one run, so that no seal of a simulation is valid in a cluster. */
export function getLocalVariables(): Record<string, string> {
  return { [KEY_VARIABLE]: toBase64(crypto.getRandomValues(new Uint8Array(32))) }
}

/**
 * Returns a deployment that decides like the real one, but authenticates no caller, delivers no
 * events, reads no pull secrets and loads no policy bundle.
 */
export async function toLocalDeployment(
  { config, policies }: Deployment,
  cluster: ClusterConfig,
): Promise<Deployment> {
  const { events: _events, policyBundle: _bundle, ...kept } = config
  const { bearer: _bearer, mtls: _mtls, cidrs: _cidrs, events: _login, ...rest } = cluster
  const { pullSecrets: _pullSecrets, ...caller } = rest
  const api = { server: LOCAL_SERVER, tokenEnv: KEY_VARIABLE }
  // Which signers count for default deny depends on the real login.
  const login = { api, ...(cluster.api === undefined && { isApiSimulated: true as const }) }
  const local: Config = {
    ...kept,
    outcomes: {
      ...config.outcomes,
      key: { kind: 'secrets', secrets: [{ id: 'simulated', env: KEY_VARIABLE }] },
    },
    clusters: [{ ...caller, ...login, tokens: [await hashToken(LOCAL_TOKEN)] }],
  }
  return hashDeployment(local, policies)
}
