import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import {
  catchAll,
  createChain,
  type OtherWebhook,
  toReply,
} from '#cli/emulators/apiserver/server.ts'
import { localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import type { SignedImage } from '#cli/emulators/publish/formats.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { type Submission, toAdmissionRequest, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { type Phase, toReview } from '#shared/admission/response.ts'
import { parseReview } from '#shared/admission/review.ts'
import type { AdmissionRequest, Decision } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { ANY_REACH, type CompiledPolicy } from '#shared/policy/types.ts'
import type { KmsPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { AdmissionChain } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'

/** A registry with real images, real keys, and engines over them. The clock stands still until a test moves it. */
export interface World {
  registry: LocalRegistry
  /** PEM public keys by name. */
  keys: Readonly<Record<KeyName, string>>
  /** Their private keys. */
  signers: Readonly<Record<KeyName, Signer>>
  clock: { now: number }
  /** Pushes `<name>:1.0` and signs it. */
  push(name: string, by: readonly KeyName[], layout?: SignatureLayout): Promise<PushedImage>
  /** The policies of documents that must load without an error. */
  load(texts: readonly string[]): Promise<readonly CompiledPolicy[]>
  engine(policies: readonly string[], options?: Partial<EngineOptions>): Promise<Engine>
  /** Clears errors and recorded requests and resets the clock. Images stay. */
  reset(): void
  close(): Promise<void>
}

export type KeyName = 'release' | 'audit' | 'other'
/** An image and where it is: `host/name:1.0`, its digest, and `host/name:1.0@sha256:…`. */
export interface PushedImage extends SignedImage {
  tagged: string
  digest: string
  pinned: string
  target: { url: string; repository: string }
}

export const START = Date.parse('2026-03-01T12:00:00Z')

/** A KMS whose every call fails. */
export const NO_KMS: KmsPort = {
  getPublicKey: () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'no KMS here')),
  verify: () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'no KMS here')),
  generateMac: () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'no KMS here')),
}

export async function createWorld(): Promise<World> {
  const registry = await startRegistry()
  const pairs = {
    release: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    audit: generateKeyPairSync('ed25519'),
    other: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  }
  const clock = { now: START }
  const now = () => clock.now
  return {
    registry,
    keys: {
      release: pem(pairs.release.publicKey),
      audit: pem(pairs.audit.publicKey),
      other: pem(pairs.other.publicKey),
    },
    signers: {
      release: localSigner(pairs.release.privateKey),
      audit: localSigner(pairs.audit.privateKey),
      other: localSigner(pairs.other.privateKey),
    },
    clock,
    async push(name, by, layout = 'tag') {
      const target = { url: registry.url, repository: name }
      const descriptor = await pushImage(target, { text: name, tag: '1.0' })
      const signers = by.map((key) => localSigner(pairs[key].privateKey))
      const reference = `${registry.host}/${name}`
      if (signers.length > 0) await signImage(target, { descriptor, reference }, signers, layout)
      const tagged = `${reference}:1.0`
      const { digest } = descriptor
      return { tagged, digest, pinned: `${tagged}@${digest}`, target, reference, descriptor }
    },
    load: policiesOf,
    async engine(texts, options = {}) {
      // Shared by all requests of an engine, as in a function, so that verdicts are cached.
      const live = {
        registry: createRegistryClient({
          fetch,
          now,
          credentials: async () => undefined,
          plainHttpHosts: [registry.host],
          callTimeoutMs: 60_000,
        }),
        verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
      }
      return createEngine({
        policies: await policiesOf(texts),
        live: async () => live,
        keyRing: secretKeyRing([{ kid: 'test', secret: new Uint8Array(32).fill(7) }], nodeHash),
        outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
        skipsAttestors: true,
        now,
        ...options,
      })
    },
    reset() {
      registry.failures.clear()
      registry.requests.length = 0
      clock.now = START
    },
    close: () => registry.close(),
  }
}

/** Like a caller without a config, it loads an exception wherever that applies. */
export async function policiesOf(texts: readonly string[]): Promise<readonly CompiledPolicy[]> {
  const files = texts.map((text, index) => ({ name: `policy-${index}.yaml`, text }))
  const { policies, errors } = await loadPolicies(files, { exceptions: ANY_REACH })
  if (errors.length > 0) throw new Error(JSON.stringify(errors, null, 2))
  return policies
}

/** A policy document that wants every matched image signed by the release key, changed by `spec` (YAML lines). */
export function policyText(
  keys: World['keys'],
  { name = 'signed', spec = '', attestors = ['release'] as KeyName[], validations = '' } = {},
): string {
  return `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: ${name}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods, pods/ephemeralcontainers]}
${spec}
  attestors:
${attestors
  .map(
    (key) => `    - name: ${key}
      cosign:
        key:
          data: |
${keys[key].trimEnd().replace(/^/gm, '            ')}
        ctlog: {insecureIgnoreTlog: true}`,
  )
  .join('\n')}
  validations:
${
  validations ||
  `    - expression: >-
        (images.containers + images.initContainers + images.ephemeralContainers)
        .all(image, verifyImageSignatures(image, [${attestors.map((a) => `attestors.${a}`).join(', ')}]) > 0)
      message: every image must be signed`
}
`
}

/** A Pod with these images. */
export function podWith(
  images: readonly string[],
  metadata: JsonObject = { name: 'web', namespace: 'shop' },
): JsonObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { containers: images.map((image, index) => ({ name: `c${index}`, image })) },
  }
}

/** The request for an object, as it is written, for calling one phase of an engine. */
export function requestFor(
  object: JsonObject | null,
  submission: Partial<Submission> = {},
): AdmissionRequest {
  return toAdmissionRequest({ operation: 'CREATE', object, ...submission })
}

/** A call of a cluster with `pin: workloads`, also in audit mode, so that a test of a template sees what mutate writes. */
export function callFor(overrides: Partial<EngineCall> = {}): EngineCall {
  return {
    cluster: 'prod',
    scope: 'ivpol',
    policies: [],
    pin: 'workloads',
    hasPinWorkloads: overrides.pin === 'nothing',
    signal: new AbortController().signal,
    ...overrides,
  }
}

/** The object after the patch of a decision. */
export function patched(object: JsonObject, decision: Decision): JsonObject {
  return applyPatch(object, decision.patch)
}

/** `admitted`, or the message and the warnings of a denial. */
export function said({ allowed, status, warnings }: Decision): string {
  return allowed ? 'admitted' : [status?.message, ...warnings].join(' | ')
}

const OURS = { name: 'engine.countersign.dev', url: 'https://admission.example.com' }
const BETWEEN = { name: 'between.example.com', url: 'https://between.example.com' }
let loading: Promise<AdmissionChain> | undefined

/**
 * Creates an object through the admission chain, with an engine as both webhooks and `between` as
 * a later mutating one. Throws if the request does not get as far as the validating webhook.
 */
export async function admit(
  engine: Engine,
  object: JsonObject,
  options: { between?: OtherWebhook } & Partial<Record<Phase, Partial<EngineCall>>> = {},
): Promise<{ mutated: EngineDecision; final: JsonObject; validated: EngineDecision }> {
  loading ??= createChain([catchAll('mutate', [OURS, BETWEEN]), catchAll('validate', [OURS])])
  const chain = await loading
  const decisions: EngineDecision[] = []
  const answer: WebhookClient = async (call) => {
    if (call.webhook === BETWEEN.name) return toReply(options.between ?? ((same) => same), call)
    const request = parseReview(call.review!)
    const decision = await engine[call.phase](request, callFor(options[call.phase]))
    decisions.push(decision)
    const body = JSON.stringify(toReview(request.uid, decision, call.phase))
    return scriptedReply({ http: { body } }, call)
  }
  const request = toChainRequest({ operation: 'CREATE', object }, chain.cluster.catalog)
  const result = await chain.admit(request, { answer, startedAt: START, random: Math.random })
  const [mutated, validated] = decisions
  if (!mutated || !validated) throw new Error(result.status.message)
  return { mutated, final: result.object!, validated }
}

function pem(key: KeyObject): string {
  return key.export({ type: 'spki', format: 'pem' }).toString()
}
