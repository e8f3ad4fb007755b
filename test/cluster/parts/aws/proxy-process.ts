// The program that proxy.ts starts. It prints its ports, and ends when its standard input closes.
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { ACCOUNT, ECR, openAccount, REGION } from './account.ts'
import { type Access, isAllowed } from './iam.ts'
import { openProxyFiles } from './proxy-files.ts'

export interface ProxySettings {
  folder: string
  moto: string
  registryHost: string
  /** The key and the certificate of ECR. */
  tls: { key: string; cert: string }
}

export type ProxyPorts = Record<'api' | 'registry', number>

const { folder, moto, registryHost, tls }: ProxySettings = JSON.parse(process.argv[2]!)
const account = openAccount(moto)
const files = openProxyFiles(folder)

function authorize(caller: string, access: Access): boolean {
  const allowed = isAllowed(files.readState().roles[caller] ?? [], access)
  files.record({ caller, allowed, ...access })
  return allowed
}

async function serveApi(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  const body = await readRequestBody(incoming)
  const [, caller = '', region = '', service = ''] =
    /Credential=([^/]+)\/\d+\/([^/]+)\/([^/]+)/.exec(incoming.headers.authorization ?? '') ?? []
  if (service === 'kms' && files.readState().isKmsDown) {
    outgoing.destroy()
  } else if (!authorize(caller, await toAccess({ service, region, incoming, body }))) {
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
async function toAccess({ service, region, incoming, body }: ApiRequest): Promise<Access> {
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
      const Name = input.Name ?? input.Entries[0].EventBusName
      return on((await account.call(service, 'DescribeEventBus', { Name })).Arn)
    }
    case 'ecr':
      return on('*')
    default:
      throw new Error(`an unknown call: ${method} ${url} to ${service}`)
  }
}

const api = createServer((incoming, outgoing) => {
  serveApi(incoming, outgoing).catch((error: Error) => {
    files.record({ caller: '', allowed: false, action: error.message, resource: '' })
    outgoing.destroy()
  })
})
const ports: ProxyPorts = {
  api: await listenLocally(api),
  registry: await listenLocally(createTlsServer(tls, serveRegistry)),
}
// Node loads fetch on its first use, which must not count against the timeout of a call to KMS.
await (await fetch(`${moto}/moto-api/`)).text()
// The input also closes if the test's process is killed.
process.stdin.on('end', () => process.exit()).resume()
console.log(JSON.stringify(ports))
