import { newToken } from '#cli/common/token.ts'
import type { CalledWebhook } from '#cli/emulators/apiserver/configuration.ts'
import type { OtherWebhook } from '#cli/emulators/apiserver/other-webhook.ts'
import { type Admission, createApiServer } from '#cli/emulators/apiserver/server.ts'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/signer.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { kmsFrom } from '#functions/adapters/ports.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { kmsKeyRing } from '#shared/seal/keyring.ts'
import { backdated } from './backdate.ts'
import {
  type ClusterName,
  demoDeployment,
  type PolicyName,
  RELEASE_KEY,
  SEAL_KEY,
} from './deployment.ts'
import { buildFunctions, type RunningFunctions } from './functions.ts'
import { createImages, type DemoImage, type DemoSignature } from './images.ts'
import { POLICY_FILE } from './policy.ts'

/** How a submission reaches the functions. */
export interface SubmissionRoute {
  cluster?: ClusterName
  policy?: PolicyName
  /** False: the mutating webhook is not registered. */
  mutating?: boolean
  /** Use the review plugin instead of the validating webhook. */
  imageReview?: true
  reinvocation?: 'Never' | 'IfNeeded'
  timeoutSeconds?: number
  /** Use freshly started functions with empty caches instead of the warm ones. */
  cold?: boolean
  /** Preload the code of cold functions, so that timings reflect I/O even on a busy machine. */
  preloaded?: boolean
  /** Other mutating webhooks, after ours. */
  later?: readonly OtherWebhook[]
}

/** The emulators and functions that scenarios run against. */
export interface Stage {
  /** Lines that list the components and their addresses. */
  readonly description: readonly string[]
  readonly registry: LocalRegistry
  readonly kms: KmsEmulator
  /** Reseals an admitted Pod as if it had been admitted `ms` earlier. */
  backdated(object: JsonObject, ms: number): Promise<JsonObject>
  image(name: string, by: DemoSignature): Promise<DemoImage>
  /** Attaches an attestation by the release workflow. */
  attest(image: DemoImage, predicateType: string, predicate: JsonValue): Promise<void>
  withdraw(image: DemoImage): void
  /** Submits an object to the API server as CREATE. */
  create(object: JsonObject, route?: SubmissionRoute): Promise<DemoAdmission>
  close(): Promise<void>
}

/** An admission with the seal status that validate logged: `open`, `absent`, `refused: …`. */
export type DemoAdmission = Admission & { readonly seal: string | undefined }

export const MUTATING = 'mutate.countersign.dev'
export const VALIDATING = 'validate.countersign.dev'

/** The local KMS requires signed requests but accepts any credentials. */
const CREDENTIALS = { accessKeyId: 'DEMO', secretAccessKey: 'demo' }
const ENV = {
  AWS_ACCESS_KEY_ID: 'DEMO',
  AWS_SECRET_ACCESS_KEY: 'demo',
  AWS_SESSION_TOKEN: undefined,
}

/** Starts registry, KMS, keys and functions. */
export async function openStage(): Promise<Stage> {
  const registry = await startRegistry()
  const kms = await startKms()
  const closeServices = async () => {
    await Promise.all([registry.close(), kms.close()])
  }
  try {
    return await openOn(registry, kms, closeServices)
  } catch (thrown) {
    // Listening servers would keep the process alive.
    await closeServices()
    throw thrown
  }
}

async function openOn(
  registry: LocalRegistry,
  kms: KmsEmulator,
  closeServices: () => Promise<void>,
): Promise<Stage> {
  await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: RELEASE_KEY })
  await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC', alias: SEAL_KEY })
  const { url: endpoint, region } = kms
  const release = await kmsSigner({
    keyId: RELEASE_KEY,
    region,
    endpoint,
    credentials: CREDENTIALS,
  })
  const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
  const images = createImages(registry, release, sigstore)
  const tokens = { 'prod-eu': newToken(), 'prod-us': newToken() }
  const deployment = await demoDeployment({ registryHost: registry.host, kms, sigstore, tokens })
  const certificates = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const key = { keyId: SEAL_KEY, region, endpoint }
  const ring = kmsKeyRing({ kms: kmsFrom({ env: ENV }), key, hash: nodeHash })
  const built = await buildFunctions(deployment, { certificates, env: ENV })
  const warm = await built.start()
  const meter = () => ({ registry: registry.requests.length, KMS: total(kms.calls) })

  async function create(object: JsonObject, route: SubmissionRoute = {}): Promise<DemoAdmission> {
    const functions = route.cold ? await built.start(route) : warm
    const webhooks = webhooksOf(functions, tokens[route.cluster ?? 'prod-eu'], route)
    const server = createApiServer({ ca: certificates.ca, ...webhooks, now: Date.now, meter })
    try {
      const later = route.later ?? []
      const admission = await server.admit({ operation: 'CREATE', object }, { later })
      return { ...admission, seal: sealUse(admission, functions) }
    } finally {
      server.close()
      if (route.cold) await functions.close()
    }
  }

  return {
    description: describe(registry, kms, warm),
    registry,
    kms,
    backdated: (object, ms) => backdated(object, ms, ring),
    image: images.push,
    attest: images.attest,
    withdraw: images.withdraw,
    create,
    async close() {
      await warm.close()
      built.remove()
      await closeServices()
    },
  }
}

/** What a cluster would register for one policy: both webhooks, or one and ImagePolicyWebhook. */
function webhooksOf(functions: RunningFunctions, token: string, route: SubmissionRoute) {
  const { cluster = 'prod-eu', policy = 'signed-images', timeoutSeconds = 10 } = route
  const at = (verb: 'mutate' | 'validate') =>
    `${functions[verb]}/v1/${cluster}/${token}/ivpol/${verb}/${policy}`
  const common = { failurePolicy: 'Fail', timeoutSeconds } as const
  const mutating: CalledWebhook = {
    ...common,
    name: MUTATING,
    url: at('mutate'),
    reinvocationPolicy: route.reinvocation ?? 'Never',
  }
  const validating: CalledWebhook = { ...common, name: VALIDATING, url: at('validate') }
  const imagePolicyWebhook = { url: `${functions.imageReview}/v1/${cluster}/${token}/image-review` }
  return {
    ...(route.imageReview ? { imagePolicyWebhook } : { validating }),
    ...(route.mutating === false ? {} : { mutating }),
  }
}

function sealUse(admission: Admission, functions: RunningFunctions): string | undefined {
  const call = admission.calls.find(({ phase }) => phase === 'validate')
  const use = call && functions.record(call.request.uid)?.seal
  return typeof use === 'string' ? use : undefined
}

function total(calls: Readonly<Record<string, number>>): number {
  return Object.values(calls).reduce((sum, count) => sum + count, 0)
}

function describe(
  registry: LocalRegistry,
  kms: KmsEmulator,
  functions: RunningFunctions,
): string[] {
  return [
    `registry   ${registry.url}`,
    `KMS        ${kms.url}, ${RELEASE_KEY} signs, ${SEAL_KEY} seals`,
    'Sigstore   certificate authority, logs and timestamps in this process',
    `functions  ${functions.mutate} mutate, ${functions.validate} validate,`,
    `           ${functions.imageReview} image-review: Lambda bundles, built just now`,
    `policy     ${POLICY_FILE}, its key reference pointed at this KMS`,
  ]
}
