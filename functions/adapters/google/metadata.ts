import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_TOKEN_BYTES, REGISTRY_CALL_TIMEOUT_MS } from '#shared/limits/registry.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import type { LoginNetwork } from '../login/call.ts'

export const METADATA_HOST = 'metadata.google.internal'

/**
 * Asks the metadata server of GKE, Cloud Run or Compute Engine for the workload's token. Throws
 * like a CloudCall.
 */
export async function askMetadataServer(
  host: string,
  scopes: readonly string[],
  options: LoginNetwork,
  signal: AbortSignal,
): Promise<JsonObject> {
  const { codes } = options
  const addresses = createAddressPolicy(codes.forbiddenAddress, { plainHttpHosts: [host] })
  const url = new URL(
    'computeMetadata/v1/instance/service-accounts/default/token',
    addresses.baseUrl(host),
  )
  url.searchParams.set('scopes', scopes.join(','))
  const callTimeoutMs = REGISTRY_CALL_TIMEOUT_MS
  const fetch = createGuardedFetch({ ...options, random: Math.random, addresses, callTimeoutMs })
  const { status, headers, body } = await fetch(
    {
      url,
      headers: { 'metadata-flavor': 'Google' },
      maxBytes: MAX_TOKEN_BYTES,
      staysOnOrigin: true,
    },
    withoutLimits(signal),
  ).catch(addAdvice)
  const what = `Google's metadata server at ${host}`
  if (status >= 400) {
    const advice = 'check that the workload has a service account, or workload identity on GKE'
    throw new AdmissionError(codes.refused, `${what}: answered ${status}; ${advice}`, {
      host,
      status,
    })
  }
  if (status !== 200 || headers.get('metadata-flavor') !== 'Google')
    throw new AdmissionError(codes.unreachable, `${what}: another server answered ${status}`, {
      host,
      status,
    })
  try {
    return parseJsonObject(body, what)
  } catch {
    // Drop the cause, which quotes the body.
    throw new AdmissionError(codes.unreachable, `${what}: answered 200 without JSON`, {
      host,
      status,
    })
  }
}

/** The name resolves only inside Google Cloud, so this is usually a command on someone's desk. */
function addAdvice(thrown: unknown): never {
  if (!(thrown instanceof AdmissionError) || thrown.networkCode !== 'ENOTFOUND') throw thrown
  const advice = 'outside Google Cloud, run "gcloud auth application-default login"'
  throw new AdmissionError(thrown.code, `${thrown.message}; ${advice}`, { cause: thrown })
}
