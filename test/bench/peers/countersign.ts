import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { parseAllDocuments, stringify } from 'yaml'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { type Contender, type Ground, onlyNamespace, serveLogged } from './contender.ts'
import { CLI, type NodeProgram } from './programs.ts'

/** `countersign serve` with one policy and the default settings, and the webhooks that the command generates. */
export async function startCountersign(ground: Ground, node: NodeProgram): Promise<Contender> {
  const { workspace, images, tls } = ground
  const port = await freePort()
  const attestors = trusting({ data: readFileSync(images.keyFile, 'utf8') })
  const { config, namespace, configurations } = await writeProject(ground, {
    node: node.file,
    cli: CLI,
    port,
    policies: [signedPolicy('signed', { attestors })],
    settings: { outcomes: { key: { secrets: [{ id: '1', env: 'SEAL_SECRET' }] } } },
  })
  const pem = (name: 'cert' | 'key') => workspace.write(`${namespace}/${name}.pem`, tls[name])
  const pid = await serveLogged(workspace, port, [
    ...['env', `SEAL_SECRET=${randomBytes(32).toString('base64')}`, node.file, CLI, 'serve'],
    ...[`--config=${config}`, '--listen=127.0.0.1', `--port=${port}`, '--shutdown-delay=0'],
    ...[`--tls-cert=${pem('cert')}`, `--tls-key=${pem('key')}`],
  ])
  const name = `Countersign, Node ${node.version}`
  return { name, role: 'countersign', namespace, pid, configurations }
}

interface Project {
  node: string
  cli: string
  /** Where the webhooks call. */
  port: number
  policies: readonly object[]
  /** Further members of the config. */
  settings: object
}

/** Writes a config with its policies, and generates their webhooks for a namespace of their own. */
async function writeProject(
  { workspace, images, tls }: Ground,
  { node, cli, port, policies, settings }: Project,
) {
  const namespace = `countersign-${port}`
  const token = newToken()
  const documents = policies.map((each) => stringify(each))
  workspace.write(`${namespace}/policies/all.yaml`, documents.join('---\n'))
  const config = workspace.write(`${namespace}/countersign.yaml`, {
    policies: 'policies',
    endpoint: `https://127.0.0.1:${port}`,
    ...settings,
    registries: { allow: [images.host], plainHttp: [images.host] },
    clusters: [
      {
        name: 'bench',
        tokens: [await hashToken(token)],
        kubernetes: SERVER_VERSION,
        webhooks: { namespaceSelector: onlyNamespace(namespace) },
      },
    ],
  })
  const ca = workspace.write(`${namespace}/ca.pem`, tls.ca)
  const webhooks = [
    ...['webhooks', `--config=${config}`, '--cluster=bench', '--token-file=-'],
    ...[`--ca-bundle=${ca}`, `--base-name=${namespace}.example.com`],
  ]
  const { stdout } = succeeded(await workspace.run(node, [cli, ...webhooks], { input: token }))
  const configurations = parseAllDocuments(stdout).map((document) => document.toJS())
  return { config, namespace, configurations }
}
