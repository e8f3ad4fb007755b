import type { VaultConfig, VaultRole } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getOwn, type JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'
import type { AwsPlatform } from '../../aws/client.ts'
import { KMS_LOGIN_CODES } from '../../login/codes.ts'
import { readTokenFile } from '../../login/token-file.ts'
import { getAwsPartition } from '../../registry-credentials/hosts.ts'
import { callVault, VaultResponseError } from './request.ts'

/** One attempt to log in, milliseconds. Vault in turn calls the API server or STS. */
const LOGIN_TIMEOUT_MS = 3000

export interface Lease {
  token: string
  /** Infinite for a token that never ends. */
  lifetimeMs: number
}

type LoginPlatform = AwsPlatform & { fetch: FetchPort }

/**
 * Logs in by the config's auth method. Throws as `callVault` does, and `CONFIG_INVALID` without a
 * token file or AWS credentials.
 */
export async function logIn(
  vault: VaultConfig,
  platform: LoginPlatform,
  signal: AbortSignal,
): Promise<Lease> {
  const { kubernetes, aws } = vault
  const send = ({ role, mount, namespace }: VaultRole, proof: object, check: string) => {
    const refused = `the login was refused; check that the auth method and the role exist, ${check}`
    return callVault(platform.fetch, {
      doing: `Vault: login to role ${role} at auth/${mount}`,
      server: { address: vault.address, namespace: namespace ?? vault.namespace },
      path: `auth/${mount}/login`,
      body: { role, ...proof },
      member: 'auth',
      read: toLease,
      // Vault answers 500 for some tokens that it does not accept, and for an outage behind it.
      refusals: { 400: refused, 401: refused, 403: refused, 404: refused, 500: refused },
      signal,
      timeoutMs: LOGIN_TIMEOUT_MS,
    })
  }
  if (kubernetes !== undefined) {
    const jwt = await readTokenFile(kubernetes.tokenFile, 'kms.vault.kubernetes.tokenFile')
    const check =
      "and that the role is bound to the token's service account, namespace and audience"
    return send(kubernetes, { jwt }, check)
  }
  if (aws === undefined) throw new AdmissionError('CONFIG_INVALID', 'kms.vault has no login')
  const serverId = aws.serverId ?? new URL(vault.address).hostname
  const name = { what: 'Vault: getting AWS credentials', code: 'KMS_UNAVAILABLE' } as const
  const proof = await withTimeout(signal, LOGIN_TIMEOUT_MS, name, () =>
    signCallerIdentity(aws.region, serverId, platform),
  )
  const check = `that the role is bound to this AWS role, and that the method has ${aws.region ? `sts_region ${aws.region}` : 'no sts_region'} and takes the server ID ${serverId}`
  return send(aws, proof, check)
}

/** Gives a lease back. If that fails, or the token is a batch token, it ends by itself. */
export async function logOut(
  { address, namespace, kubernetes, aws }: VaultConfig,
  { token }: Lease,
  { fetch }: LoginPlatform,
  signal: AbortSignal,
): Promise<void> {
  await callVault(fetch, {
    doing: 'Vault: revoke-self',
    server: { address, namespace: (kubernetes ?? aws)?.namespace ?? namespace },
    path: 'auth/token/revoke-self',
    token,
    body: {},
    member: 'data',
    read: () => undefined,
    refusals: {},
    signal,
  }).catch(() => undefined)
}

/** A signed STS GetCallerIdentity request, which Vault sends to learn the AWS role. */
async function signCallerIdentity(
  region: string | undefined,
  serverId: string,
  platform: AwsPlatform,
): Promise<object> {
  const { signStsForm } = await import('../../aws/sts-form.ts')
  const host = region ? `sts.${region}.${getAwsPartition(region).domain}` : 'sts.amazonaws.com'
  const url = new URL(`https://${host}/`)
  const body = 'Action=GetCallerIdentity&Version=2011-06-15'
  // The signed header keeps the request from being used with another Vault that checks it.
  const form = { url, body, headers: { 'x-vault-aws-iam-server-id': serverId } }
  const headers = await signStsForm(
    { ...form, region: region ?? 'us-east-1' },
    platform,
    KMS_LOGIN_CODES,
  )
  return {
    iam_http_request_method: 'POST',
    iam_request_url: btoa(url.href),
    iam_request_body: btoa(body),
    iam_request_headers: btoa(JSON.stringify(headers)),
  }
}

function toLease(auth: JsonObject): Lease {
  const token = getOwn(auth, 'client_token')
  const seconds = getOwn(auth, 'lease_duration')
  // A login that still needs a second factor has an empty token.
  if (typeof token !== 'string' || token === '' || typeof seconds !== 'number') {
    throw new VaultResponseError('it has no token')
  }
  return { token, lifetimeMs: seconds > 0 ? seconds * 1000 : Number.POSITIVE_INFINITY }
}
