import { GetRevocationStatusCommand, SignerDataClient } from '@aws-sdk/client-signer-data'
import { Cache } from '#shared/cache.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_TRIES } from '#shared/limits/registry.ts'
import { KIB } from '#shared/limits/units.ts'
import type { AwsSignerPort, AwsSignerQuery } from '#shared/ports.ts'
import { partitionOf } from '#shared/signature/keys/kms-reference.ts'
import { withTimeout } from '#shared/timeout.ts'
import { type AwsPlatform, type AwsService, getAwsClient, getRegion } from './client.ts'
import { describeAwsError, getStatus, loadCredentials } from './errors.ts'

/** A response, bytes: at most two ARNs, and 192 characters for each certificate. */
const MAX_RESPONSE_BYTES = 16 * KIB

/** A call with its retry and the search for credentials, milliseconds: a webhook has ten seconds. */
const CALL_TIMEOUT_MS = 4000

/**
 * How long "not revoked" is cached, milliseconds: enough for the policies and clusters that meet one
 * rollout. It adds to the time for which a verdict is cached.
 */
export const NOT_REVOKED_TTL_MS = 10_000

/** How long "revoked" is cached, milliseconds. AWS cannot undo a revocation. */
const REVOKED_TTL_MS = 3_600_000

const SIGNER: AwsService<SignerDataClient> = {
  id: 'SIGNER_DATA',
  maxResponseBytes: MAX_RESPONSE_BYTES,
  create: (config) => new SignerDataClient({ ...config, maxAttempts: MAX_TRIES }),
}

/** AWS Signer's `GetRevocationStatus`, with a cache of its answers. Errors are not cached. */
export function createAwsSigner(given: AwsPlatform, now: () => number): AwsSignerPort {
  const platform = given.fetch?.direct ? { ...given, fetch: given.fetch.direct } : given
  const known = new Cache<readonly string[]>()
  return async (query, signal) => {
    const id = JSON.stringify(query)
    const cached = known.get(id, now())
    if (cached !== undefined) return cached
    const what = `AWS Signer GetRevocationStatus in ${query.region}`
    const name = { what, code: 'REVOCATION_UNKNOWN' } as const
    const revoked = await withTimeout(signal, CALL_TIMEOUT_MS, name, (attempt) =>
      getRevoked(platform, query, attempt).catch((cause: unknown) => {
        const hint = getStatus(cause) === 403 ? `: ${explainRefusal(platform, query)}` : ''
        const message = `${what}: ${describeAwsError(cause).reason}${hint}`
        throw new AdmissionError('REVOCATION_UNKNOWN', message, { cause })
      }),
    )
    known.set(id, revoked, now() + (revoked.length === 0 ? NOT_REVOKED_TTL_MS : REVOKED_TTL_MS))
    return revoked
  }
}

/** Credentials are valid in one partition, so no permission helps with a profile in another. */
function explainRefusal({ env = {} }: AwsPlatform, { region }: AwsSignerQuery): string {
  const home = getRegion(env) ?? region
  return partitionOf(home) === partitionOf(region)
    ? 'allow signer:GetRevocationStatus'
    : `credentials for ${home} are not valid in that AWS partition: sign with a profile in your own, or give up the revocation checks of all its Notary attestors with the policy's annotation countersign.dev/notary-revocation: skip`
}

async function getRevoked(
  platform: AwsPlatform,
  { region, signedAt, certificateHashes, profileVersionArn, jobArn }: AwsSignerQuery,
  abortSignal: AbortSignal,
): Promise<readonly string[]> {
  const client = getAwsClient(platform, SIGNER, { region })
  await loadCredentials(client)
  const command = new GetRevocationStatusCommand({
    platformId: 'Notation-OCI-SHA384-ECDSA',
    profileVersionArn,
    jobArn,
    signatureTimestamp: new Date(signedAt),
    certificateHashes: [...certificateHashes],
  })
  const { revokedEntities: found } = await client.send(command, { abortSignal })
  // The SDK passes on whatever JSON it gets, and an empty body says nothing about revocation.
  if (Array.isArray(found) && found.every((each) => typeof each === 'string')) return found
  throw new AdmissionError('REVOCATION_UNKNOWN', 'the response has no list of revoked entities')
}
