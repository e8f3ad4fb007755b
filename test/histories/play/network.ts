import { createHmac } from 'node:crypto'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { createImageReviewApp } from '#functions/image-review.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { createValidateApp } from '#functions/validate.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort, FetchResponse, KmsPort } from '#shared/ports.ts'
import type { Outage } from '../history.ts'
import type { ApiServer } from './api-server.ts'
import { KEYS } from './images.ts'
import { API_SERVER, BUNDLE_URL } from './project.ts'
import type { Registries } from './registries.ts'

export type Phase = 'mutate' | 'validate'

export type App = ReturnType<typeof createApp>

export const ENV = {
  SEAL: btoa('s'.repeat(32)),
  READ: 'token',
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
}

/** A web `Response` takes longer to make than a review to answer. */
export function toResponse(
  status: number,
  headers: Record<string, string>,
  body: string | Buffer,
): FetchResponse {
  const chunks = [Buffer.from(body)]
  const cancel = async () => undefined
  const read = async () => {
    const value = chunks.pop()
    return value ? { done: false as const, value } : { done: true as const }
  }
  return {
    status,
    headers: { get: (name) => headers[name] ?? null },
    body: { getReader: () => ({ read, cancel }), cancel },
  }
}

const JSON_TYPE = { 'content-type': 'application/json' }

/** Connects the functions, the registries and KMS in this process. No request leaves it. */
export class Network {
  outage: Outage | undefined
  /** The policy bundle that was published last. */
  bundle: { text: string; sequence: number } | undefined
  readonly platform: Platform
  readonly #apps: Partial<Record<Phase, App>> = {}
  readonly #registries: Registries
  readonly #api: ApiServer

  constructor(registries: Registries, api: ApiServer) {
    this.#registries = registries
    this.#api = api
    this.platform = {
      env: ENV,
      log: () => undefined,
      hash: nodeHash,
      maxBodyBytes: MAX_BODY_BYTES,
      // A refresh also counts workloads for `status`, which no promise is about.
      maxCountedChecks: 0,
      fetch: this.fetch,
      kms: this.#createKms(),
    }
  }

  /** As on Lambda, validate learns nothing from mutate but through the seal. */
  createFunction(phase: Phase, deployment: Deployment): App {
    const reviews = deployment.config.clusters[0]!.imageReview && {
      'image-review': createImageReviewApp,
    }
    const apps =
      phase === 'mutate' ? { mutate: createMutateApp } : { validate: createValidateApp, ...reviews }
    return createApp(deployment, this.platform, apps)
  }

  serve(phase: Phase, app: App): void {
    this.#apps[phase] = app
  }

  /** Has the function look for a policy bundle, also while no request reaches it. Returns the sequence of the one in use. */
  async loadBundle(phase: Phase): Promise<number | undefined> {
    return (await this.#apps[phase]?.refresh?.())?.sequence
  }

  /** Undefined while that function is not there. */
  findFunction(phase: Phase): App | undefined {
    return ['functions', phase].includes(this.outage?.of ?? '') ? undefined : this.#apps[phase]
  }

  async callFunction(
    url: string,
    body: string,
  ): Promise<{ status: number; body: string } | 'down' | 'hangs'> {
    const app = this.findFunction(/pol\/mutate\b/.test(url) ? 'mutate' : 'validate')
    if (app === undefined) return Object(this.outage).how === 'hang' ? 'hangs' : 'down'
    // A request would start this in the background, where it could end at any later step.
    if (app.refresh) await app.refresh()
    return app.fetch({ method: 'POST', url, headers: new Map(Object.entries(JSON_TYPE)) }, { body })
  }

  readonly fetch: FetchPort = async (address, { method = 'GET', body = '', headers }) => {
    if (address === BUNDLE_URL) return this.#answerAsStore(headers?.['if-none-match'])
    const url = new URL(address)
    if (url.origin === API_SERVER) return this.#api.transport(url.pathname + url.search, { method })
    if (url.hostname.startsWith('kms.')) return this.#answerAsKms()
    if (url.pathname.startsWith('/v1/')) {
      const reply = await this.callFunction(address, String(body))
      if (typeof reply !== 'string') return toResponse(reply.status, JSON_TYPE, reply.body)
    } else {
      const reply = await this.#registries.answer(url, method, this.outage)
      if (reply) return toResponse(reply.status, reply.headers, method === 'HEAD' ? '' : reply.body)
    }
    throw new Error('connect ECONNREFUSED')
  }

  #answerAsStore(known: string | undefined): FetchResponse {
    if (this.bundle === undefined) return toResponse(404, {}, '')
    const etag = `"${this.bundle.sequence}"`
    return etag === known ? toResponse(304, {}, '') : toResponse(200, { etag }, this.bundle.text)
  }

  #createKms(): KmsPort {
    const ifUp = async <Result>(result: Result) => {
      if (this.outage?.of === 'KMS')
        throw new AdmissionError('KMS_UNAVAILABLE', 'KMS did not answer')
      return result
    }
    const usage = {
      keySpec: 'ECC_NIST_P256',
      keyUsage: 'SIGN_VERIFY',
      signingAlgorithms: ['ECDSA_SHA_256'],
    }
    return {
      getPublicKey: () => ifUp({ ...usage, spki: KEYS.release.spki }),
      generateMac: (_, message) =>
        ifUp(new Uint8Array(createHmac('sha256', 'seal').update(message).digest())),
      verify: () => Promise.reject(new Error('no history sets kms.verifyRemotely')),
    }
  }

  /** The check of `deploy` reads the release key through the AWS SDK. */
  #answerAsKms(): FetchResponse {
    if (this.outage?.of === 'KMS') return toResponse(503, JSON_TYPE, '{}')
    const key = {
      PublicKey: Buffer.from(KEYS.release.spki).toString('base64'),
      KeySpec: 'ECC_NIST_P256',
      KeyUsage: 'SIGN_VERIFY',
      SigningAlgorithms: ['ECDSA_SHA_256'],
    }
    return toResponse(200, JSON_TYPE, JSON.stringify(key))
  }
}
