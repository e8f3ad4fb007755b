import { sign, X509Certificate } from 'node:crypto'
import { createServer } from 'node:http'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { serveRegistry } from './registries.ts'

export const LOGIN = { username: 'deploy', password: 's3cret' }
/** bcrypt of that password, at the lowest cost. */
const HASH = '$2b$04$a8tWM5xPgCmRQryek/8k2OJKhajVOBAaEpQ/jCyTjzaph4/KeolwS'

/** Writes the file by which Distribution knows `LOGIN`, and returns its path. */
export function writeHtpasswd(workspace: Workspace): string {
  return workspace.write('htpasswd', `${LOGIN.username}:${HASH}\n`)
}

/** A registry that wants `LOGIN`, and its token service if that is another server. */
export interface LockedRegistry {
  host: string
  tokenHost?: string
}

/** Every way in which the two programs ask for a login. */
export const LOCKED_REGISTRIES = {
  async 'docker-registry with Basic'(workspace) {
    const path = writeHtpasswd(workspace)
    const config = { auth: { htpasswd: { realm: 'registry', path } } }
    return { host: await serveRegistry(workspace, 'docker-registry', { config }) }
  },
  async 'docker-registry with tokens'(workspace) {
    const { tokenHost, token } = await serveTokens(workspace)
    const config = { auth: { token } }
    return { host: await serveRegistry(workspace, 'docker-registry', { config }), tokenHost }
  },
  'olareg with Basic': (workspace) => serveOlareg(workspace, '--auth-basic'),
  'olareg with tokens': (workspace) => serveOlareg(workspace, '--auth-token-opaque'),
} satisfies Record<string, (workspace: Workspace) => Promise<LockedRegistry>>

async function serveOlareg(workspace: Workspace, flag: string): Promise<LockedRegistry> {
  const file = workspace.write(`users${flag}.yaml`, {
    users: { [LOGIN.username]: { cred: HASH } },
    acls: [{ repo: '*', members: [LOGIN.username], access: ['read', 'write'] }],
  })
  const flags = (host: string) => [`${flag}=${file}`, `--external-url=http://${host}`]
  return { host: await serveRegistry(workspace, 'olareg', { flags }) }
}

/** Distribution checks tokens but issues none. This grants `LOGIN` just the scope that it asks for. */
async function serveTokens(workspace: Workspace) {
  const { ca, cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const encoded = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')
  const header = {
    typ: 'JWT',
    alg: 'ES256',
    x5c: [new X509Certificate(cert).raw.toString('base64')],
  }
  const server = createServer(({ url = '', headers }, response) => {
    if (headers.authorization !== `Basic ${btoa(`${LOGIN.username}:${LOGIN.password}`)}`) {
      return void response.writeHead(401).end()
    }
    const query = new URL(url, 'http://tokens').searchParams
    const access = query.getAll('scope').map((scope) => {
      const [type, name, actions = ''] = scope.split(':')
      return { type, name, actions: actions.split(',') }
    })
    const exp = Math.floor(Date.now() / 1000) + 300
    const signed = [header, { iss: 'tokens', aud: query.get('service'), exp, access }]
      .map(encoded)
      .join('.')
    const signature = sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' })
    response.end(JSON.stringify({ token: `${signed}.${signature.toString('base64url')}` }))
  })
  workspace.onClose(() => closeServer(server))
  const tokenHost = `127.0.0.1:${await listenLocally(server)}`
  const token = {
    realm: `http://${tokenHost}/token`,
    service: 'registry',
    issuer: 'tokens',
    rootcertbundle: workspace.write('tokens.pem', ca),
  }
  return { tokenHost, token }
}
