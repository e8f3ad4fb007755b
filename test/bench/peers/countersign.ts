import { createHash, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { parseAllDocuments, stringify } from 'yaml'
import { newToken } from '#cli/common/token.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { type Contender, type Ground, onlyNamespace, serveLogged } from './contender.ts'
import { CLI, type NodeProgram } from './programs.ts'

/** `countersign serve` with one policy and the default settings, and the webhooks that the command generates. */
export async function startCountersign(
  { workspace, images, tls }: Ground,
  node: NodeProgram,
): Promise<Contender> {
  const port = await freePort()
  const namespace = `countersign-${port}`
  const token = newToken()
  const attestors = trusting({ data: readFileSync(images.keyFile, 'utf8') })
  workspace.write(
    `${namespace}/policies/signed.yaml`,
    stringify(signedPolicy('signed', { attestors })),
  )
  const config = workspace.write(`${namespace}/countersign.yaml`, {
    policies: 'policies',
    endpoint: `https://127.0.0.1:${port}`,
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL_SECRET' }] } },
    registries: { allow: [images.host], plainHttp: [images.host] },
    clusters: [
      {
        name: 'bench',
        tokens: [createHash('sha256').update(token).digest('hex')],
        kubernetes: '1.34',
        webhooks: { namespaceSelector: onlyNamespace(namespace) },
      },
    ],
  })
  const pem = (name: 'ca' | 'cert' | 'key') =>
    workspace.write(`${namespace}/${name}.pem`, tls[name])
  const pid = await serveLogged(workspace, port, [
    ...['env', `SEAL_SECRET=${randomBytes(32).toString('base64')}`, node.file, CLI, 'serve'],
    ...[`--config=${config}`, '--host=127.0.0.1', `--port=${port}`, '--shutdown-delay=0'],
    ...[`--tls-cert=${pem('cert')}`, `--tls-key=${pem('key')}`],
  ])
  const webhooks = [
    ...['webhooks', `--config=${config}`, '--cluster=bench', '--token-file=-'],
    ...[`--ca-bundle=${pem('ca')}`, `--base-name=${namespace}.example.com`],
  ]
  const { stdout } = succeeded(await workspace.run(node.file, [CLI, ...webhooks], { input: token }))
  const configurations = parseAllDocuments(stdout).map((document) => document.toJS())
  const name = `Countersign, Node ${node.version}`
  return { name, role: 'countersign', namespace, pid, configurations }
}
