import { type IncomingMessage, request, type ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { AWS_ENV, type Workspace } from '#test/cluster/parts/workspace.ts'
import type { TaggedImage } from '../peers/images.ts'
import { REROUTE } from '../peers/programs.ts'

export const REGION = AWS_ENV.AWS_REGION
export const ECR = `111122223333.dkr.ecr.${REGION}.amazonaws.com`
const ECR_API = `api.ecr.${REGION}.amazonaws.com`
const KMS = `kms.${REGION}.amazonaws.com`
const APIS = new Map<string | undefined, 'kms' | 'ecr'>([
  [KMS, 'kms'],
  [ECR_API, 'ecr'],
])

export const LOGIN = { username: 'AWS', password: 'p'.repeat(1500) }
const LOGIN_SECONDS = 12 * 3600

/** Longer than a function computes between two requests that it sends at once. */
const WAVE_MS = 120

/** The keys that the Terraform module creates for a new project. */
const SIGNING_KEY = 'alias/countersign-release-prod'
const SEALING_KEY = 'alias/countersign-seal-prod'

export type AwsServices = Awaited<ReturnType<typeof startAwsServices>>

/**
 * Emulates KMS, ECR's API and an ECR registry, over TLS and under their real host names. So a project
 * needs no key that only a test would set. The delays are added to each request to an API or the registry.
 */
export async function startAwsServices(workspace: Workspace, delaysMs = { api: 0, registry: 0 }) {
  const kms = await startKms({ region: REGION })
  workspace.onClose(kms.close)
  await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: SIGNING_KEY })
  await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC', alias: SEALING_KEY })
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  const signer = await kmsSigner({
    keyId: SIGNING_KEY,
    region: REGION,
    endpoint: kms.url,
    credentials,
  })
  const registry = await startRegistry({ auth: { kind: 'basic', ...LOGIN } })
  workspace.onClose(registry.close)
  // Images are made here, without a login.
  const staging = await startRegistry()
  workspace.onClose(staging.close)

  const { ca, ...tls } = await createDevCertificates({ hosts: [ECR, ECR_API, KMS] })
  const requests = { kms: 0, publicKeys: 0, ecr: 0, registry: 0 }
  let held: Waves | undefined
  const server = createServer(tls, async (incoming, outgoing) => {
    const service = APIS.get(incoming.headers.host) ?? 'registry'
    requests[service]++
    if (incoming.headers['x-amz-target'] === 'TrentService.GetPublicKey') requests.publicKeys++
    await (held?.wait() ?? sleep(service === 'registry' ? delaysMs.registry : delaysMs.api))
    if (service === 'ecr') sendLogin(outgoing)
    else forward({ kms, registry }[service].url, incoming, outgoing)
  })
  workspace.onClose(() => closeServer(server))
  let pushes = 0

  return {
    /** It answers for all three hosts. */
    server,
    /** The signing key, in PEM. */
    publicKey: signer.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    /** Returns how many requests each service has had. Signing images makes none that count. */
    countRequests: () => ({ ...requests }),
    /** Counts the requests that `work` sends, and how many of them wait for one another. */
    async countInARow(work: () => Promise<unknown>): Promise<{ requests: number; inARow: number }> {
      const waves = new Waves()
      held = waves
      await work().finally(() => {
        held = undefined
      })
      return { requests: waves.requests, inARow: waves.count }
    },
    /** The variables that lead a function's calls here. */
    env: {
      ...AWS_ENV,
      REGISTRY_PORT: String(await listenLocally(server)),
      NODE_EXTRA_CA_CERTS: workspace.write('aws-ca.pem', ca),
      NODE_OPTIONS: `--import=${REROUTE}`,
    },

    /** Pushes a new image to a repository of its own. */
    async push({ isSigned }: { isSigned: boolean }): Promise<TaggedImage> {
      const repository = `app-${pushes++}`
      const target = { url: staging.url, repository }
      const reference = `${ECR}/${repository}`
      const descriptor = await pushImage(target, { text: repository, tag: '1' })
      // Under a `.sig` tag, since Ratify does not read Sigstore bundles.
      if (isSigned) await signImage(target, { descriptor, reference }, [signer], 'tag')
      registry.repositories.set(repository, staging.repositories.get(repository)!)
      return { tag: `${reference}:1`, digest: descriptor.digest }
    },
  }
}

/** Holds requests until no more come, and then lets all of them through. Each such wave is one round trip. */
class Waves {
  count = 0
  requests = 0
  readonly #waiting: (() => void)[] = []
  #timer: NodeJS.Timeout | undefined

  wait(): Promise<void> {
    this.requests++
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.count++
      for (const release of this.#waiting.splice(0)) release()
    }, WAVE_MS)
    return new Promise((resolve) => this.#waiting.push(resolve))
  }
}

function sendLogin(outgoing: ServerResponse): void {
  const authorizationToken = btoa(`${LOGIN.username}:${LOGIN.password}`)
  const expiresAt = Date.now() / 1000 + LOGIN_SECONDS
  outgoing.end(JSON.stringify({ authorizationData: [{ authorizationToken, expiresAt }] }))
}

function forward(to: string, incoming: IncomingMessage, outgoing: ServerResponse): void {
  const { method, url, headers } = incoming
  const sent = request(`${to}${url}`, { method, headers }, (response) => {
    response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
  })
  incoming.pipe(sent.on('error', () => outgoing.destroy()))
}
