import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { AWS_ENV, type Workspace } from '../workspace.ts'
import { ACCOUNT, type Account, REGION } from './account.ts'
import { type Access, isAllowed, type Statement } from './iam.ts'

export const ECR = `${ACCOUNT}.dkr.ecr.${REGION}.amazonaws.com`

/** A call of a function to AWS, and whether its role allows it. */
export interface AwsCall extends Access {
  caller: string
  allowed: boolean
}

export type AwsProxy = Awaited<ReturnType<typeof startAwsProxy>>

/**
 * Stands in front of moto, and as ECR in front of a registry. moto enforces no IAM, so this records
 * each call and refuses those that the caller's role does not allow. A caller's access key is its name.
 */
export async function startAwsProxy(workspace: Workspace, account: Account, registryHost: string) {
  const calls: AwsCall[] = []
  const roles = new Map<string, readonly Statement[]>()
  let isKmsDown = false

  function authorize(caller: string, access: Access): boolean {
    const allowed = isAllowed(roles.get(caller) ?? [], access)
    calls.push({ caller, allowed, ...access })
    return allowed
  }

  async function serveApi(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const body = await readRequestBody(incoming)
    const [, caller = '', region = '', service = ''] =
      /Credential=([^/]+)\/\d+\/([^/]+)\/([^/]+)/.exec(incoming.headers.authorization ?? '') ?? []
    if (service === 'kms' && isKmsDown) {
      outgoing.destroy()
    } else if (!authorize(caller, await toAccess(account, { service, region, incoming, body }))) {
      outgoing.writeHead(400).end(JSON.stringify({ __type: 'AccessDeniedException' }))
    } else if (service === 'ecr') {
      // moto gives every caller the same password, and the registry has to tell them apart.
      const authorizationToken = btoa(`AWS:${caller}`)
      const authorizationData = [{ authorizationToken, expiresAt: Date.now() / 1000 + 43_200 }]
      outgoing.end(JSON.stringify({ authorizationData }))
    } else {
      forward(account.moto, incoming, outgoing, body)
    }
  }

  function serveRegistry(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const [, login] = /^Basic (.+)/.exec(incoming.headers.authorization ?? '') ?? []
    if (login === undefined) {
      outgoing.writeHead(401, { 'www-authenticate': `Basic realm="https://${ECR}/"` }).end()
      return
    }
    const [, repository, kind] = /^\/v2\/(.+)\/(\w+)\/[^/]+$/.exec(incoming.url ?? '') ?? []
    const access = {
      action: kind === 'blobs' ? 'ecr:GetDownloadUrlForLayer' : 'ecr:BatchGetImage',
      resource: `arn:aws:ecr:${REGION}:${ACCOUNT}:repository/${repository}`,
    }
    if (authorize(atob(login).slice('AWS:'.length), access))
      forward(`http://${registryHost}`, incoming, outgoing)
    else outgoing.writeHead(403).end()
  }

  const { key, cert, ca } = await createDevCertificates({ hosts: [ECR] })
  const registry = createTlsServer({ key, cert }, serveRegistry)
  const api = createServer((incoming, outgoing) => {
    serveApi(incoming, outgoing).catch((error: Error) => {
      calls.push({ caller: '', allowed: false, action: error.message, resource: '' })
      outgoing.destroy()
    })
  })
  for (const server of [api, registry]) workspace.onClose(() => closeServer(server))
  const registryPort = await listenLocally(registry)
  const env = {
    ...AWS_ENV,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${await listenLocally(api)}`,
    REGISTRY_PORT: `${registryPort}`,
    NODE_EXTRA_CA_CERTS: workspace.write('ecr-ca.pem', ca),
    NODE_OPTIONS: `--import=${new URL('./reroute.mjs', import.meta.url)}`,
  }
  /** The variables that lead a caller's calls here. */
  const logIn = (caller: string): Record<string, string> => ({ ...env, AWS_ACCESS_KEY_ID: caller })
  return {
    calls,
    logIn,
    ecr: { port: registryPort, ca },
    /** Gives a caller this role. Returns what `logIn` does. */
    assumeRole(caller: string, role: readonly Statement[]): Record<string, string> {
      roles.set(caller, role)
      return logIn(caller)
    },
    /** Runs `work` while KMS cuts every connection, also those of the workspace's commands. */
    async whileKmsIsDown(work: () => Promise<void>): Promise<void> {
      isKmsDown = true
      workspace.env.AWS_ENDPOINT_URL_KMS = env.AWS_ENDPOINT_URL
      await work().finally(() => {
        isKmsDown = false
        delete workspace.env.AWS_ENDPOINT_URL_KMS
      })
    },
  }
}

function forward(to: string, incoming: IncomingMessage, outgoing: ServerResponse, body?: Buffer) {
  const { method, url, headers } = incoming
  request(`${to}${url}`, { method, headers, agent: false }, (response) => {
    response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
  })
    .on('error', () => outgoing.destroy())
    .end(body)
}

interface ApiRequest {
  service: string
  region: string
  incoming: IncomingMessage
  body: Buffer
}

/** What AWS would ask IAM for a request. moto resolves the names. Throws for an unknown service. */
async function toAccess(
  account: Account,
  { service, region, incoming, body }: ApiRequest,
): Promise<Access> {
  const { method, url = '', headers } = incoming
  if (region !== REGION) throw new Error(`a call to ${service} in ${region}`)
  if (service === 's3' && method === 'GET' && url.endsWith('?x-id=GetObject'))
    return { action: 's3:GetObject', resource: `arn:aws:s3:::${url.slice(1).split('?')[0]}` }
  const action = `${service}:${String(headers['x-amz-target']).split('.')[1]}`
  const input = JSON.parse(body.toString() || '{}')
  const on = (resource: string) => ({ action, resource })
  switch (service) {
    case 'kms': {
      const { KeyMetadata: key } = await account.call('kms', 'DescribeKey', { KeyId: input.KeyId })
      const { Aliases } = await account.call('kms', 'ListAliases', { KeyId: key.KeyId })
      const context = {
        'kms:ResourceAliases': Aliases.map(({ AliasName }: { AliasName: string }) => AliasName),
        'kms:MacAlgorithm': input.MacAlgorithm ? [input.MacAlgorithm] : [],
      }
      return { action, resource: key.Arn, context }
    }
    case 'secretsmanager':
      return on((await account.call(service, 'DescribeSecret', { SecretId: input.SecretId })).ARN)
    case 'ssm':
      return on((await account.call(service, 'GetParameter', { Name: input.Name })).Parameter.ARN)
    case 'events': {
      const [{ EventBusName: Name }] = input.Entries
      return on((await account.call(service, 'DescribeEventBus', { Name })).Arn)
    }
    case 'ecr':
      return on('*')
    default:
      throw new Error(`an unknown call: ${method} ${url} to ${service}`)
  }
}
