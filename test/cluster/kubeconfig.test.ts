import { chmodSync, readFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { createServer } from 'node:https'
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from 'node:net'
import path from 'node:path'
import type { TLSSocket } from 'node:tls'
import { afterAll, describe, expect, it } from 'vitest'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { KUBECONFIG_SAYS } from '#test/sentences/logins.ts'
import { isMissing, SEARCH_PATH } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

const workspace = new Workspace()
afterAll(() => workspace.close())

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  server.unref()
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

const tls = await createDevCertificates({
  hosts: ['127.0.0.1', 'api.test', '10.96.0.1', 'fd00::1'],
})
const alice = await createDevCertificates({ hosts: ['alice'] })

/** Answers with what it has seen of the request. */
const api = await listen(
  createServer({ ...tls, requestCert: true, rejectUnauthorized: false }, (request, response) => {
    const socket = request.socket as TLSSocket & { servername: string }
    const { url, headersDistinct: headers } = request
    const subject = socket.getPeerCertificate().subject?.CN
    if (request.headers.authorization === 'Bearer revoked-1') response.statusCode = 401
    response.end(JSON.stringify({ url, subject, servername: socket.servername, ...headers }))
  }),
)

/** Both proxies lead to the server above, whatever they are asked for. */
const toApi = () => connect(Number(api.split(':')[1]), '127.0.0.1')
const httpProxy = await listen(
  createHttpServer().on('connect', (_request, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(toApi()).pipe(socket)
  }),
)
const socksProxy = await listen(
  createTcpServer((socket) =>
    socket.once('data', () => {
      socket.write(Uint8Array.of(5, 0))
      socket.once('data', () => {
        socket.write(Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0))
        socket.pipe(toApi()).pipe(socket)
      })
    }),
  ),
)

const V1 = 'client.authentication.k8s.io/v1'
workspace.write('kube/token', 'from-file\n')
workspace.write('kube/alice.pem', alice.cert)
workspace.write('kube/alice.key', alice.key)
const PLUGIN = `#!/bin/sh
echo "$KUBERNETES_EXEC_INFO" >>"$HOME/runs"
printf %s '{"kind":"ExecCredential","apiVersion":"${V1}","status":'"$STATUS"'}' | sed "s/RUN/$(grep -c . "$HOME/runs")/"
exit $1`
chmodSync(workspace.write('kube/plugin', PLUGIN), 0o755)

const plugin = (status: object, more = {}) => ({
  exec: {
    apiVersion: V1,
    command: './plugin',
    interactiveMode: 'Never',
    env: [{ name: 'STATUS', value: JSON.stringify(status) }],
    ...more,
  },
})

interface Given {
  user?: object
  cluster?: object
  env?: Record<string, string>
  context?: string
}

/** What the server sees of the second of two requests. */
async function ask({ user = {}, cluster, env, context }: Given) {
  workspace.write('runs', '')
  const server = { server: `https://${api}`, 'certificate-authority-data': btoa(tls.ca) }
  const files = [
    workspace.write('first', {
      clusters: [{ name: 'c', cluster: { ...server, ...cluster } }],
      contexts: [{ name: 'prod', context: { cluster: 'c', user: 'u' } }],
    }),
    workspace.write('kube/second', { users: [{ name: 'u', user }] }),
  ]
  const KUBECONFIG = files.join(path.delimiter)
  const io = {
    env: { PATH: SEARCH_PATH, HOME: workspace.folder, KUBECONFIG, ...env },
    signal: new AbortController().signal,
    err: () => undefined,
  }
  const client = await connectCluster({ name: 'prod', ...(context && { context }) }, io)
  await client.send({ path: '/version' })
  return (await client.send({ path: '/version' })).body
}

const bearer = (token: string) => ({ authorization: [`Bearer ${token}`] })
const byName = { server: 'https://api.test' }
const proxied = { host: ['api.test'] }
/** The certificate does not have this server's name. */
const behindTunnel = (name: string) => ({
  server: 'https://tunnel.test',
  'proxy-url': `http://${httpProxy}`,
  'tls-server-name': name,
})
const JWT = `e30.${Buffer.from('{"exp":9999999999}').toString('base64url')}.e30`

describe.skipIf(isMissing('kubectl'))('a kubeconfig', () => {
  it.each<[string, Given, object]>([
    ['a token', { user: { token: 'plain' } }, bearer('plain')],
    ['a token file beside its own file', { user: { tokenFile: 'token' } }, bearer('from-file')],
    ['a password', { user: { username: 'a', password: 'b' } }, { authorization: ['Basic YTpi'] }],
    [
      'a client certificate',
      { user: { 'client-certificate': 'alice.pem', 'client-key': 'alice.key' } },
      { subject: 'alice' },
    ],
    ['a plugin, which runs once', { user: plugin({ token: 't-RUN' }) }, bearer('t-1')],
    [
      'a plugin whose tokens expire',
      { user: plugin({ token: 't-RUN', expirationTimestamp: '2020-01-01T00:00:00Z' }) },
      bearer('t-3'),
    ],
    [
      'a plugin whose token is refused',
      { user: plugin({ token: 'revoked-RUN' }) },
      bearer('revoked-2'),
    ],
    [
      'a plugin that returns a certificate',
      { user: plugin({ clientCertificateData: alice.cert, clientKeyData: alice.key }) },
      { subject: 'alice' },
    ],
    [
      'the oidc provider',
      {
        user: {
          'auth-provider': {
            name: 'oidc',
            config: { 'id-token': JWT, 'client-id': 'x', 'idp-issuer-url': `https://${api}` },
          },
        },
      },
      bearer(JWT),
    ],
    [
      'impersonation',
      { user: { as: 'bob', 'as-groups': ['a', 'b'], 'as-user-extra': { 'x/y': ['z'] } } },
      {
        'impersonate-user': ['bob'],
        'impersonate-group': ['a', 'b'],
        'impersonate-extra-x%2fy': ['z'],
      },
    ],
    [
      'a server with a path',
      { cluster: { server: `https://${api}/k8s/` } },
      { url: '/k8s/version' },
    ],
    ['a server name', { cluster: { 'tls-server-name': 'api.test' } }, { servername: 'api.test' }],
    [
      'an IPv4 address as server name',
      { cluster: behindTunnel('10.96.0.1') },
      { servername: false },
    ],
    ['an IPv6 address as server name', { cluster: behindTunnel('fd00::1') }, { servername: false }],
    [
      'no verification',
      { cluster: { 'certificate-authority-data': '', 'insecure-skip-tls-verify': true } },
      { url: '/version' },
    ],
    ['an HTTP proxy', { cluster: { ...byName, 'proxy-url': `http://${httpProxy}` } }, proxied],
    ['a SOCKS proxy', { cluster: { ...byName, 'proxy-url': `socks5://${socksProxy}` } }, proxied],
    ['HTTPS_PROXY', { cluster: byName, env: { HTTPS_PROXY: httpProxy } }, proxied],
  ])('works with %s', async (_name, given, seen) => {
    expect(await ask(given)).toMatchObject(seen)
  })

  it('tells a plugin about the cluster', async () => {
    const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'a' } }]
    await ask({
      user: plugin({ token: 't' }, { provideClusterInfo: true }),
      cluster: { extensions },
    })
    expect(JSON.parse(readFileSync(path.join(workspace.folder, 'runs'), 'utf8'))).toEqual({
      kind: 'ExecCredential',
      apiVersion: V1,
      spec: {
        interactive: false,
        cluster: {
          server: `https://${api}`,
          'certificate-authority-data': btoa(tls.ca),
          config: { audience: 'a' },
        },
      },
    })
  })

  const token = { token: 'secret' }
  it.each<[string, Given, RegExp]>([
    ['kubectl is missing', { env: { PATH: workspace.folder } }, KUBECONFIG_SAYS.noKubectl],
    ['the context is missing', { context: 'other' }, KUBECONFIG_SAYS.noContext('other')],
    ['the file is invalid', { user: { token: ['secret'] } }, /error loading config file/],
    [
      'the token file is missing',
      { user: { tokenFile: 'gone' } },
      KUBECONFIG_SAYS.noTokenFile('gone'),
    ],
    [
      'the plugin is missing',
      { user: plugin(token, { command: 'no-such-plugin', installHint: 'ask Alice' }) },
      KUBECONFIG_SAYS.noPlugin('no-such-plugin', 'ask Alice'),
    ],
    ['the plugin fails', { user: plugin(token, { args: ['3'] }) }, KUBECONFIG_SAYS.pluginFailed(3)],
    [
      'the plugin prints something else',
      { user: plugin({ token: ['secret'] }) },
      KUBECONFIG_SAYS.noCredential,
    ],
    [
      'the plugin has to ask',
      { user: plugin(token, { interactiveMode: 'Always' }) },
      KUBECONFIG_SAYS.needsTerminal,
    ],
    ['the CA is another', { cluster: { 'certificate-authority-data': btoa(alice.ca) } }, /certif/],
    [
      'the certificate has the address of the URL, but not that of the server name',
      { cluster: { 'tls-server-name': '10.96.0.2' } },
      /10\.96\.0\.2 is not in the cert/,
    ],
  ])('fails without a secret in the message when %s', async (_name, given, message) => {
    const thrown = String(await ask(given).catch((error: Error) => error))
    expect(thrown).toMatch(message)
    expect(thrown).not.toContain('secret')
  })
})
