import { createServer } from 'node:http'
import path from 'node:path'
import pLimit from 'p-limit'
import { listenLocally } from '#cli/http/loopback.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { type AwsServices, ECR, LOGIN, startAwsServices } from '../../aws-project/services.ts'
import type { Images } from '../images.ts'

/** What the network adds to each request: to the functions, to KMS and ECR's API, and to the registry. */
export const DELAYS_MS = { functions: 5, api: 10, registry: 30 }

export type Services = Awaited<ReturnType<typeof startServices>>

/** KMS and ECR with the network's delays. Emulators leave more CPU to the instances than real programs would. */
export async function startServices(workspace: Workspace) {
  const aws = await startAwsServices(workspace, DELAYS_MS)
  const images: Images = {
    host: ECR,
    keyFile: workspace.write('release.pub', aws.publicKey),
    requests: () => aws.countRequests().registry,
    unsigned: () => aws.push({ isSigned: false }),
    signed: (length) => pLimit(8).map(Array.from({ length }), () => aws.push({ isSigned: true })),
  }
  return { aws, images }
}

/**
 * Returns the variables with which Ratify reads that registry. It gets ECR's login in a file, so it
 * never waits for ECR's API. Go cannot be rerouted as Node can, so a proxy hands the connections over.
 * The proxy copies no bytes and adds no delay.
 */
export async function leadRatifyToEcr(workspace: Workspace, aws: AwsServices) {
  const proxy = createServer().on('connect', ({ url }, socket) => {
    if (url !== `${ECR}:443`) {
      socket.destroy()
      return
    }
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    aws.server.emit('connection', socket)
  })
  // Its connections belong to the other server, which closes them.
  workspace.onClose(async () => void proxy.close())
  const auth = btoa(`${LOGIN.username}:${LOGIN.password}`)
  const logins = workspace.write('ratify/docker/config.json', { auths: { [ECR]: { auth } } })
  return {
    HTTPS_PROXY: `http://127.0.0.1:${await listenLocally(proxy)}`,
    SSL_CERT_FILE: aws.env.NODE_EXTRA_CA_CERTS,
    DOCKER_CONFIG: path.dirname(logins),
  }
}
