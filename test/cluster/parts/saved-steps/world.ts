import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import path from 'node:path'
import { pipeline } from 'node:stream'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { ACCOUNT, openAccount, REGION } from '../aws/account.ts'
import { runLambdas } from '../aws/lambda.ts'
import { ECR, startAwsProxy } from '../aws/proxy.ts'
import { type ControlPlane, startApiServer, startControlPlane } from '../control-plane.ts'
import { startFunctions } from '../functions.ts'
import { startRegistry } from '../registry.ts'
import { startTofu } from '../terraform.ts'
import { Workspace } from '../workspace.ts'

export type World = Awaited<ReturnType<typeof startWorld>>

export interface Cluster extends ControlPlane {
  name: string
  /** A file with one context, which has the cluster's name. */
  kubeconfig: string
}

/**
 * What a new user has: three clusters, an AWS account and ECR. The hosts of ECR and of Function URLs
 * keep their names and have trusted certificates, so a config needs no key that only a test would set.
 */
export async function startWorld(workspace: Workspace) {
  const [registry, tofu] = await Promise.all([startRegistry(workspace), startTofu(workspace)])
  const account = openAccount(workspace, tofu.moto)
  const aws = await startAwsProxy(workspace, account, registry.host)
  // The user calls moto directly, and this is the password that moto gives out for ECR.
  aws.assumeRole(`${ACCOUNT}-auth-token`, [{ Effect: 'Allow', Action: 'ecr:*', Resource: '*' }])
  const tls = await createDevCertificates({ hosts: [`*.lambda-url.${REGION}.on.aws`] })
  const functions = await startFunctions(workspace, tls)
  const hosts = new Map([[ECR, aws.ecr.port]])
  const roots = workspace.write('roots.pem', tls.ca + aws.ecr.ca)
  const network = {
    HTTPS_PROXY: await startTunnels(workspace, hosts),
    NO_PROXY: '127.0.0.1',
    SSL_CERT_FILE: roots,
    NODE_EXTRA_CA_CERTS: roots,
  }

  const lambda = await runLambdas(workspace, {
    account,
    proxy: aws,
    functions,
    settings: { env: { ...network, NODE_OPTIONS: '' }, frontDoor: 'function-url' },
  })

  async function startCluster(name: string, start: typeof startApiServer): Promise<Cluster> {
    const own = new Workspace()
    workspace.onClose(() => own.close())
    Object.assign(own.env, network)
    const plane = await start(own, await createDevCertificates({ hosts: ['127.0.0.1'] }), [])
    // A Pod needs this account, which only a controller would create.
    await plane.send('POST', '/api/v1/namespaces/default/serviceaccounts', {
      metadata: { name: 'default' },
    })
    const text = readFileSync(path.join(own.folder, '.kube/config'), 'utf8')
    return {
      ...plane,
      name,
      kubeconfig: own.write('named', text.replaceAll('"test"', `"${name}"`)),
    }
  }

  const [eu, us, staging] = await Promise.all([
    startCluster('prod-eu', startApiServer),
    startCluster('prod-us', startApiServer),
    // The tokens of `clusters add --with` come from a controller.
    startCluster('staging', startControlPlane),
  ])
  return {
    workspace,
    registry,
    tofu,
    account,
    aws,
    lambda,
    functions,
    hosts,
    network,
    eu,
    us,
    staging,
  }
}

/** Starts an HTTPS proxy that leads each of these hosts to a local port, and refuses all others. */
async function startTunnels(
  workspace: Workspace,
  hosts: ReadonlyMap<string, number>,
): Promise<string> {
  const server = createServer().on('connect', ({ url = '' }, client) => {
    const port = hosts.get(url.replace(/:443$/, ''))
    if (port === undefined) {
      client.destroy()
      return
    }
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(client, connect(port, '127.0.0.1'), client, () => client.destroy())
  })
  workspace.onClose(() => closeServer(server))
  return `http://127.0.0.1:${await listenLocally(server)}`
}
