import { createServer } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { answer, type LambdaOptions } from '#test/contract/runtimes/lambda.ts'
import { buildProject } from '../../aws-project/project.ts'
import type { AwsServices } from '../../aws-project/services.ts'
import { findPath } from '../../cold-pod/admit.ts'
import type { Webhooks } from '../contender.ts'
import { type Additions, listChanges } from './changes.ts'
import { type Meter, Pool } from './pool.ts'
import { DELAYS_MS } from './services.ts'

/** One function, and the path of its webhook. */
export interface Callable {
  built: LambdaOptions
  path: string
}

/** The mutate and the validate function of one project. */
export interface Functions {
  meter: Meter
  pools: readonly Pool[]
  /** Mutate, and then validate. */
  callables: Readonly<Record<string, Callable>>
  config: string
  /** Closes the API server's connections to the Function URLs. */
  closeConnections(): void
}

/** Webhooks, with their instances if they run on Lambda. */
export interface Entrant extends Webhooks {
  lambda?: Functions
}

interface Ground {
  workspace: Workspace
  tls: DevCertificates
  aws: AwsServices
}

interface Build extends Additions {
  name: string
  /** The command that writes the project and builds the functions. */
  cli: string
  node: string
  client: string
}

/** Starts the functions of a new project, each behind a Function URL of its own. */
export async function startFunctions(ground: Ground, build: Build): Promise<Entrant> {
  const { workspace, tls, aws } = ground
  const { name, cli, node, client } = build
  const urls = { mutate: await startFunctionUrl(ground), validate: await startFunctionUrl(ground) }
  const namespace = `countersign-${new URL(urls.mutate.url).port}`
  const endpoint = { mutate: urls.mutate.url, validate: urls.validate.url }
  const caFile = workspace.write('webhook-ca.pem', tls.ca)
  const changes = listChanges({ endpoint, namespace, caFile }, build)
  const project = await buildProject(workspace, cli, namespace, changes)
  const webhooks = await project.generateWebhooks(`--base-name=${namespace}.example.com`)

  const meter = { instances: 0, invocations: 0, billedMs: 0 }
  const env = { ...aws.env, AWS_LAMBDA_FUNCTION_MEMORY_SIZE: String(FULL_CPU_MEMORY_MB) }
  const pools = Object.entries(urls).map(([phase, { server }]) => {
    const entry = project.findEntry(phase)
    const pool = new Pool({ entry, node, client, frontDoor: 'function-url', env }, meter)
    workspace.onClose(() => pool.clear())
    server.on('request', (request, response) => {
      sleep(DELAYS_MS.functions)
        .then(() => answer(request, response, pool.built, pool))
        .catch(() => response.destroy())
    })
    return pool
  })
  const callables = {
    mutate: { built: pools[0]!.built, path: findPath(webhooks, 'mutate') },
    validate: { built: pools[1]!.built, path: findPath(webhooks, 'validate') },
  }
  const closeConnections = () => {
    for (const { server } of Object.values(urls)) server.closeAllConnections()
  }
  return {
    name,
    role: 'countersign',
    namespace,
    configurations: parseAllDocuments(webhooks).map((document) => document.toJS()),
    lambda: { meter, pools, callables, config: project.config, closeConnections },
  }
}

async function startFunctionUrl({ workspace, tls }: Ground) {
  const server = createServer({ key: tls.key, cert: tls.cert })
  workspace.onClose(() => closeServer(server))
  const url = `https://127.0.0.1:${await listenLocally(server)}`
  return { server, url }
}
