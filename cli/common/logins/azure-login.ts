import { execFile } from 'node:child_process'
import { AZURE_CLOUDS } from '#functions/adapters/azure/clouds.ts'
import { type AzureTokens, createAzureTokens } from '#functions/adapters/kms/azure/login.ts'
import type { CloudPlatform } from '#functions/adapters/kms/cloud.ts'
import { CredentialCache } from '#functions/adapters/login/cache.ts'
import { getVariables } from '#functions/adapters/ports.ts'
import type { AzureCloudName, AzureLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { MAX_SECRET_BYTES, SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import { parseSecretJson } from './credential-helpers.ts'

/**
 * A command's login to Key Vault: the config's if its variables are set, else the one in the
 * variables that cosign reads, else that of `az login`.
 */
export function findAzureTokens(
  configured: AzureLogin | undefined,
  platform: CloudPlatform,
): AzureTokens {
  const { env, secrets } = platform
  const usual = { tenantEnv: 'AZURE_TENANT_ID', clientIdEnv: 'AZURE_CLIENT_ID', ...findCloud(env) }
  const login = [
    ...(configured === undefined ? [] : [configured]),
    { ...usual, clientSecretEnv: 'AZURE_CLIENT_SECRET' },
    { ...usual, tokenFileEnv: 'AZURE_FEDERATED_TOKEN_FILE' },
  ].find((each) => getVariables(each).every((name) => env[name] || secrets?.has(name)))
  return login === undefined ? createCliTokens(env) : createAzureTokens(login, platform)
}

/** cosign reads `AZURE_ENVIRONMENT`, and workload identity sets `AZURE_AUTHORITY_HOST`. */
function findCloud(env: CloudPlatform['env']): Pick<AzureLogin, 'cloud'> {
  const named = String(env.AZURE_ENVIRONMENT).toLowerCase()
  // The keys of the table are the names of the clouds.
  const cloud = (Object.keys(AZURE_CLOUDS) as AzureCloudName[]).find(
    (name) =>
      [named, `${named}cloud`].includes(name.toLowerCase()) ||
      String(env.AZURE_AUTHORITY_HOST).includes(AZURE_CLOUDS[name].authority),
  )
  return cloud === undefined ? {} : { cloud }
}

/** az returns only tokens that are good for five more minutes, so that is how long one is kept. */
const CLI_TOKEN_TTL_MS = 300_000

function createCliTokens(env: CloudPlatform['env']): AzureTokens {
  const cache = new CredentialCache(Date.now)
  return async ({ resource }, signal) => {
    const granted = await cache.get(resource, signal, async () => ({
      credential: { kind: 'token', token: await askCli(resource, env, signal) },
      expiresAt: Date.now() + CLI_TOKEN_TTL_MS,
    }))
    return granted.kind === 'token' ? granted.token : ''
  }
}

/** Its output is never quoted, since it may hold the token. */
function askCli(resource: string, variables: CloudPlatform['env'], signal: AbortSignal) {
  const env = Object.fromEntries(
    Object.entries(variables).flatMap(([name, value]) =>
      typeof value === 'string' ? [[name, value]] : [],
    ),
  )
  const args = ['account', 'get-access-token', '--resource', resource, '--output', 'json']
  const options = { env, signal, timeout: SIGNING_CALL_MS, maxBuffer: MAX_SECRET_BYTES }
  return new Promise<string>((resolve, reject) => {
    execFile('az', args, options, (error, output) => {
      const token = error === null ? fieldAt(parseSecretJson(output), 'accessToken') : undefined
      if (typeof token === 'string' && /^[\x21-\x7e]+$/.test(token)) return resolve(token)
      const why = error?.code === 'ENOENT' ? 'az is not on the PATH' : 'az returned no token'
      const advice =
        'run `az login`, or set AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET'
      reject(new AdmissionError('CONFIG_INVALID', `no login to Azure, and ${why}: ${advice}`))
    })
  })
}
