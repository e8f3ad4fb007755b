import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { type AwsPlatform, type AwsService, getAwsClient } from '../aws/client.ts'
import { loadCredentials } from '../aws/errors.ts'
import { MAX_SECRET_RESPONSE_BYTES, SECRET_TRIES } from './source.ts'

export const SECRETS_MANAGER: AwsService<SecretsManagerClient> = {
  id: 'SECRETS_MANAGER',
  maxResponseBytes: MAX_SECRET_RESPONSE_BYTES,
  create: (config) => new SecretsManagerClient({ ...config, maxAttempts: SECRET_TRIES }),
}

/** The text of a secret's current version. A binary secret has none. */
export async function getText(
  { id, region }: { id: string; region: string },
  platform: AwsPlatform,
  abortSignal: AbortSignal,
): Promise<unknown> {
  const client = getAwsClient(platform, SECRETS_MANAGER, { region })
  await loadCredentials(client)
  const response = await client.send(new GetSecretValueCommand({ SecretId: id }), { abortSignal })
  return response.SecretString
}
