import { createServer } from 'node:http'
import { connect } from 'node:net'
import { pipeline } from 'node:stream'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { startFunctions } from '../functions.ts'
import { startTofu } from '../terraform.ts'
import type { Workspace } from '../workspace.ts'
import { ACCOUNT, ECR, openAccount, REGION } from './account.ts'
import { type Options, runLambdas } from './lambda.ts'
import { startAwsProxy } from './proxy.ts'

export type Cloud = Awaited<ReturnType<typeof startCloud>>

/**
 * An AWS account that OpenTofu can deploy to, and ECR in front of a registry. The hosts of ECR and of
 * Function URLs keep their names and have trusted certificates, so a config needs no key that only a test would set.
 */
export async function startCloud(
  workspace: Workspace,
  registryHost: string,
  options: Pick<Options, 'faults'> = {},
) {
  const tofu = await startTofu(workspace)
  const account = openAccount(tofu.moto)
  const aws = await startAwsProxy(workspace, account, registryHost)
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
    ...options,
    settings: { env: { ...network, NODE_OPTIONS: '' }, frontDoor: 'function-url' },
  })
  return {
    tofu,
    account,
    aws,
    /** The variables that lead a tool's calls to Lambda and IAM to this account. */
    lambda,
    /** The versions that the aliases point at. */
    functions,
    /** The variables that let a program reach the hosts of this account. */
    network,
    /** Leads a Function URL to the functions, as DNS would. */
    route(url: string): void {
      hosts.set(new URL(url).host, Number(new URL(functions.url).port))
    },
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
