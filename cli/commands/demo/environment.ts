import { hashToken, newToken } from '#cli/common/logins/token.ts'
import {
  createPolicyFiles,
  MIRROR,
  POLICY_FILE,
  RELEASE_KEY,
  REVIEWED_POLICY,
} from '#cli/common/sample-policies/demo.ts'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { toDiagnostic } from '#cli/config/policy-files.ts'
import type { OtherWebhook } from '#cli/emulators/apiserver/server.ts'
import { type Admission, createApiServer } from '#cli/emulators/apiserver/server.ts'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/evidence.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createKms } from '#functions/adapters/ports.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { kmsKeyRing } from '#shared/seal/keyring.ts'
import { buildFunctions, type RunningFunctions } from './functions.ts'
import { createImages } from './images.ts'

type Tokens = Readonly<Record<'prod-eu' | 'prod-us', string>>

/** How an object reaches the functions. */
export interface Route {
  cluster?: keyof Tokens
  /** The name of one of the demo's policies; by default `signed-images`. */
  policy?: string
  /** If false, the mutating webhook is not registered. */
  mutating?: boolean
  /** Uses ImagePolicyWebhook instead of the validating webhook. */
  imageReview?: boolean
  reinvocation?: 'Never' | 'IfNeeded'
  timeoutSeconds?: number
  /** Uses newly started functions with empty caches instead of the warm ones. */
  cold?: boolean
  /** Preloads the code of cold functions, so that timings reflect I/O even on a busy machine. */
  preloaded?: boolean
  /** Other mutating webhooks, which run after ours. */
  later?: readonly OtherWebhook[]
}

/** The emulators and functions that scenarios run against. */
export type Environment = Awaited<ReturnType<typeof deploy>>

/** An admission with the seal status that validate logged: `open`, `absent`, `refused: …`. */
export type DemoAdmission = Admission & { readonly seal: string | undefined }

export const VALIDATING = 'validate.countersign.dev'
const SEAL_KEY = 'alias/countersign-seal'

/** The local KMS requires signed requests but accepts any credentials. */
const CREDENTIALS = { accessKeyId: 'DEMO', secretAccessKey: 'demo' }
const ENV = {
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  AWS_SESSION_TOKEN: undefined,
}

/** Starts a registry and a KMS, and deploys the functions against them. */
export async function startEnvironment(): Promise<Environment> {
  const registry = await startRegistry()
  const kms = await startKms()
  try {
    return await deploy(registry, kms)
  } catch (thrown) {
    // Listening servers would keep the process alive.
    await Promise.all([registry.close(), kms.close()])
    throw thrown
  }
}

async function deploy(registry: LocalRegistry, kms: KmsEmulator) {
  await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: RELEASE_KEY })
  await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC', alias: SEAL_KEY })
  const service = { region: kms.region, endpoint: kms.url }
  const release = await kmsSigner({ ...service, keyId: RELEASE_KEY, credentials: CREDENTIALS })
  const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
  const tokens = { 'prod-eu': newToken(), 'prod-us': newToken() }
  const deployment = await createDeployment(
    await createConfig(registry, kms, tokens),
    await compilePolicies(kms, sigstore),
  )
  const hashes = await getUrlHashes(deployment)
  const certificates = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const built = await buildFunctions(deployment, { certificates, env: ENV })
  const warm = await built.start()
  const meter = () => ({
    registry: registry.requests.length,
    KMS: Object.values(kms.calls).reduce((sum, count) => sum + count, 0),
  })
  const key = { ...service, keyId: SEAL_KEY }

  return {
    registry,
    kms,
    keyRing: kmsKeyRing({ kms: createKms({ env: ENV }), key, hash: nodeHash }),
    ...createImages(registry, release, sigstore),
    description: [
      `registry   ${registry.url}`,
      `KMS        ${kms.url}, with ${RELEASE_KEY} and ${SEAL_KEY}`,
      'Sigstore   certificate authority, logs and timestamps in this process',
      `functions  Lambda builds: mutate at ${warm.mutate}, validate at ${warm.validate}`,
      `policy     ${POLICY_FILE}, with its key in this KMS`,
    ],

    /** Sends a CREATE request to the API server. */
    async submit(object: JsonObject, route: Route = {}): Promise<DemoAdmission> {
      const functions = route.cold ? await built.start(route) : warm
      const webhooks = configureWebhooks(functions, tokens, hashes, route)
      const server = createApiServer({ ca: certificates.ca, ...webhooks, now: Date.now, meter })
      try {
        const later = route.later ?? []
        const admission = await server.admit({ operation: 'CREATE', object }, { later })
        const call = admission.calls.find(({ phase }) => phase === 'validate')
        const seal = call && functions.findLogRecord(call.request.uid)?.seal
        return { ...admission, seal: typeof seal === 'string' ? seal : undefined }
      } finally {
        server.close()
        if (route.cold) await functions.close()
      }
    },

    async close(): Promise<void> {
      await warm.close()
      built.remove()
      await Promise.all([registry.close(), kms.close()])
    },
  }
}

async function compilePolicies(kms: KmsEmulator, sigstore: LocalSigstore) {
  const loaded = await loadPolicies(createPolicyFiles(new URL(kms.url).host), {
    kmsRegion: kms.region,
    kmsEndpoints: [kms.url],
    // This replaces the file that `countersign trust` would write for the mirror.
    trustedRoot: (mirror) =>
      mirror === MIRROR ? JSON.stringify(sigstore.trustedRoot()) : undefined,
  })
  if (loaded.errors.length === 0) return loaded.policies
  const errors = loaded.errors.map(toDiagnostic)
  throw new AdmissionError('POLICY_INVALID', 'cannot load the demo policies', { errors })
}

async function createConfig(registry: LocalRegistry, kms: KmsEmulator, tokens: Tokens) {
  const clusters = Object.entries(tokens).map(async ([name, token]) => ({
    name,
    tokens: [await hashToken(token)],
    imageReview: { policies: [REVIEWED_POLICY] },
  }))
  return parseConfig({
    policies: '.',
    pin: 'pods',
    endpoint: 'https://127.0.0.1',
    outcomes: { key: { kms: `awskms://${new URL(kms.url).host}/${SEAL_KEY}` } },
    kms: { region: kms.region, endpoints: [kms.url] },
    registries: { plainHttp: [registry.host] },
    // The demo does not read events, and they would be logged after the last response.
    events: { log: false },
    clusters: await Promise.all(clusters),
  })
}

/** Returns the webhooks that a cluster would register for the route's policy. */
function configureWebhooks(
  functions: RunningFunctions,
  tokens: Tokens,
  hashes: string,
  route: Route,
) {
  const { cluster = 'prod-eu', policy = 'signed-images', timeoutSeconds = 10 } = route
  const base = `/v1/${cluster}/${tokens[cluster]}`
  const webhook = (phase: 'mutate' | 'validate') => ({
    name: `${phase}.countersign.dev`,
    url: `${functions[phase]}${base}/ivpol/${phase}/${policy}/${hashes}`,
    failurePolicy: 'Fail' as const,
    timeoutSeconds,
  })
  const mutating = { ...webhook('mutate'), reinvocationPolicy: route.reinvocation ?? 'Never' }
  const imagePolicyWebhook = { url: `${functions.imageReview}${base}/image-review` }
  return {
    ...(route.imageReview ? { imagePolicyWebhook } : { validating: webhook('validate') }),
    ...(route.mutating !== false && { mutating }),
  }
}
