import { dockerLogins, oncePerHost } from '#cli/common/credential-helpers.ts'
import type { Io } from '#cli/common/io.ts'
import { ecrApi } from '#functions/adapters/registry-credentials/hosts.ts'
import type { CredentialsPort } from '#shared/ports.ts'

/** Uses Docker's credentials, and for ECR falls back to the available AWS credentials. */
export async function signerLogins(io: Io, note: (text: string) => void): Promise<CredentialsPort> {
  const docker = await dockerLogins(io, note)
  const amazon = oncePerHost(async (host) => {
    const api = ecrApi(host)
    if (api === undefined) return undefined
    const { amazonLogin } = await import('#functions/adapters/registry-credentials/amazon.ts')
    return (await amazonLogin(api, { env: io.env }, io.signal)).credential
  })
  return async (host, repository, signal) =>
    (await docker(host, repository, signal)) ?? amazon(host)
}
