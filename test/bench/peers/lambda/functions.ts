import { createServer } from 'node:https'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { KmsEmulator } from '#cli/emulators/kms/server.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { AWS_ENV, succeeded } from '#test/cluster/parts/workspace.ts'
import { answer } from '#test/contract/runtimes/lambda.ts'
import type { Ground, Webhooks } from '../contender.ts'
import { writeProject } from '../countersign.ts'
import { type Meter, Pool } from './pool.ts'
import { DELAYS_MS } from './services.ts'

/** Webhooks, with their instances if they run on Lambda. */
export interface Entrant extends Webhooks {
  lambda?: { meter: Meter; pools: readonly Pool[]; config: string }
}

interface Build {
  name: string
  /** The command that builds the functions. */
  cli: string
  node: string
  client: string
  /** Further clusters that the functions answer. */
  clusters: readonly object[]
  /** By default there is one, which requires a signature. */
  policies?: readonly object[]
}

export const nameKmsKey = (kms: KmsEmulator, alias: string) =>
  `awskms://${new URL(kms.url).host}/alias/${alias}`

/** The mutate and the validate function of one checkout behind a Function URL, with both keys in KMS. */
export async function startFunctions(
  ground: Ground,
  kms: KmsEmulator,
  { name, cli, node, client, clusters, policies }: Build,
): Promise<Entrant> {
  const { workspace, tls } = ground
  const server = createServer({ key: tls.key, cert: tls.cert })
  workspace.onClose(() => closeServer(server))
  const port = await listenLocally(server)
  // An API server does not send a review again whose idle connection was closed at that moment.
  server.keepAliveTimeout = 0
  const key = (alias: string) => ({ kms: nameKmsKey(kms, alias) })
  // Instances that start together share this machine's cores, and a timeout would end the run.
  const webhookConfiguration = { timeoutSeconds: 25 }
  const signed = signedPolicy('signed', {
    attestors: trusting(key('release')),
    webhookConfiguration,
  })
  const { config, ...webhooks } = await writeProject(ground, {
    node,
    cli,
    port,
    clusters,
    policies: policies ?? [signed],
    settings: { outcomes: { key: key('seal') }, kms: { region: kms.region, endpoints: [kms.url] } },
  })
  const out = path.join(path.dirname(config), 'dist')
  succeeded(await workspace.run(node, [cli, 'build', `--config=${config}`, `--out=${out}`]))

  const meter = { instances: 0, invocations: 0, billedMs: 0 }
  const poolOf = (phase: string) => {
    const entry = path.join(out, 'lambda', phase, 'index.mjs')
    const pool = new Pool({ entry, node, client, frontDoor: 'function-url', env: AWS_ENV }, meter)
    workspace.onClose(() => pool.clear())
    return pool
  }
  const [mutate, validate] = [poolOf('mutate'), poolOf('validate')]
  server.on('request', (request, response) => {
    const pool = /\/mutate\b/.test(request.url ?? '') ? mutate : validate
    sleep(DELAYS_MS.functions)
      .then(() => answer(request, response, pool.options, pool))
      .catch(() => response.destroy())
  })
  return {
    name,
    role: 'countersign',
    ...webhooks,
    lambda: { meter, pools: [mutate, validate], config },
  }
}
