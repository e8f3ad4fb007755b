import type { LoginResult } from '#shared/admission/dry-run/logins.ts'
import { hasRight, type Right } from '#shared/cluster/access-review.ts'
import type { ClusterApi, ClusterConfig, Config, VaultConfig } from '#shared/deployment/config.ts'
import { type LoginName, listLogins } from '#shared/deployment/logins.ts'
import { type AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { withTimeout } from '#shared/timeout.ts'
import { connectLogin } from './cluster-login/connect.ts'
import { findTokenEnd } from './cluster-login/end.ts'
import { openLogin } from './cluster-login/open.ts'
import { findEarlyEnd, lookUpToken } from './kms/vault/lifetime.ts'
import { logIn, logOut } from './kms/vault/login.ts'
import { isRefusedLogin } from './login/codes.ts'
import { getFetch, type Platform } from './ports.ts'

export interface TryOptions {
  platform: Platform
  signal: AbortSignal
  timeoutMs: number
}

/** Tries the logins that the webhooks use for one cluster. It logs why one fails, and never rejects. */
export function tryLogins(
  { kms: { vault } }: Config,
  cluster: ClusterConfig,
  options: TryOptions,
): Promise<LoginResult[]> {
  return Promise.all([
    ...listLogins(cluster, 'validate').map((each) => tryClusterLogin(cluster, each, options)),
    ...(vault === undefined ? [] : [tryVaultLogin(cluster, vault, options)]),
  ])
}

export function tryClusterLogin(
  cluster: ClusterConfig,
  { name, login }: { name: LoginName; login: ClusterApi },
  options: TryOptions,
): Promise<LoginResult> {
  const { now = Date.now } = options.platform
  return attempt(cluster, name, options, async (signal, result) => {
    const opened = openLogin(login, options.platform)
    const client = await connectLogin(opened, signal)
    const right = getMainRight(cluster, name)
    try {
      if (right === undefined) await client.send({ path: '/api' })
      else if (!(await hasRight(client, right))) result.state = 'forbidden'
    } finally {
      // A refusal may have brought a newer token.
      const ends = findTokenEnd(login, await opened.token(signal), now())
      if (ends !== undefined) result.ends = ends
    }
  })
}

/** A right without which the login is useless. `api` needs only what the policies read. */
function getMainRight({ pullSecrets }: ClusterConfig, name: LoginName): Right | undefined {
  const [namespace, secret] = [pullSecrets?.namespaces[0], pullSecrets?.names?.[0]]
  return {
    api: undefined,
    events: { verb: 'create', group: 'events.k8s.io', resource: 'events', namespace: 'default' },
    pullSecrets: { verb: 'get', resource: 'secrets', namespace, name: secret },
    controller: { verb: 'list', resource: 'namespaces' },
  }[name]
}

function tryVaultLogin(
  cluster: ClusterConfig,
  vault: VaultConfig,
  options: TryOptions,
): Promise<LoginResult> {
  const platform = { ...options.platform, fetch: getFetch(options.platform) }
  const { now = Date.now } = platform
  const { tokenEnv } = vault
  return attempt(cluster, 'vault', options, async (signal, result) => {
    // The token that this instance holds would not show whether the next instance can log in.
    if (tokenEnv === undefined)
      return logOut(vault, await logIn(vault, platform, signal), platform, signal)
    const end = findEarlyEnd(await lookUpToken({ ...vault, tokenEnv }, platform, signal), now())
    if (end !== undefined) result.ends = new Date(end.at).toISOString()
  })
}

async function attempt(
  cluster: ClusterConfig,
  name: string,
  { platform, signal, timeoutMs }: TryOptions,
  use: (signal: AbortSignal, result: LoginResult) => Promise<void>,
): Promise<LoginResult> {
  const result: LoginResult = { name, state: 'ok' }
  const what = `trying the login ${name}`
  try {
    await withTimeout(signal, timeoutMs, what, (limited) => use(limited, result))
    return result
  } catch (thrown) {
    const error = toAdmissionError(thrown, what)
    platform.log({
      level: 'warn',
      event: 'login-failed',
      cluster: cluster.name,
      login: name,
      reason: error.message,
    })
    return { ...result, state: getState(error) }
  }
}

function getState(error: AdmissionError): LoginResult['state'] {
  const { code, status } = error
  if (code === 'CONFIG_INVALID' || code === 'SECRET_UNAVAILABLE') return 'no-credential'
  return status === 401 || status === 403 || isRefusedLogin(error) ? 'refused' : 'unreachable'
}
