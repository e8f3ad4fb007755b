import { ECRPUBLICClient, GetAuthorizationTokenCommand } from '@aws-sdk/client-ecr-public'
import { MAX_TOKEN_BYTES, MAX_TRIES } from '#shared/limits/registry.ts'
import { type AwsPlatform, type AwsService, getAwsClient } from '../aws/client.ts'
import { loadCredentials } from '../aws/errors.ts'
import type { EcrApi } from './hosts.ts'

const ECR_PUBLIC: AwsService<ECRPUBLICClient> = {
  id: 'ECR_PUBLIC',
  maxResponseBytes: MAX_TOKEN_BYTES,
  tooLarge: 'REGISTRY_TOO_LARGE',
  create: (config) => new ECRPUBLICClient({ ...config, maxAttempts: MAX_TRIES }),
}

/** The token of ECR Public. Its client is in a file of its own, so that only its users load it. */
export async function getPublicToken(api: EcrApi, platform: AwsPlatform, abortSignal: AbortSignal) {
  const client = getAwsClient(platform, ECR_PUBLIC, api)
  await loadCredentials(client)
  const response = await client.send(new GetAuthorizationTokenCommand({}), { abortSignal })
  return response.authorizationData
}
