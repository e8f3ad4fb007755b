import { dockerLogins, oncePerHost } from '#cli/common/credential-helpers.ts'
import type { Io } from '#cli/common/io.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { defaultAwsCredentials } from '#functions/adapters/kms/aws.ts'
import { awsCredentials, fetchFrom } from '#functions/adapters/ports.ts'
import { amazonLogin } from '#functions/adapters/registry-credentials/amazon.ts'
import { createCloudCall } from '#functions/adapters/registry-credentials/cloud.ts'
import { isHostOf } from '#functions/adapters/registry-credentials/hosts.ts'
import type { CredentialsPort } from '#shared/ports.ts'

/** The logins of a signer: Docker's, then for ECR the AWS credentials at hand. */
export async function signerLogins(io: Io, note: (text: string) => void): Promise<CredentialsPort> {
  const docker = await dockerLogins(io, note)
  const amazon = oncePerHost(async (host) => {
    if (!isHostOf('amazon', host)) return undefined
    const call = createCloudCall({ fetch: fetchFrom({}), now: Date.now })
    const keys = async () => awsCredentials(io.env) ?? (await defaultAwsCredentials())
    const options = { call, hash: nodeHash, now: Date.now, keys }
    return (await amazonLogin(host, options, io.signal)).credential
  })
  return async (host, repository, signal) =>
    (await docker(host, repository, signal)) ?? amazon(host)
}
