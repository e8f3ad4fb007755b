import { generateKeyPairSync } from 'node:crypto'
import { parseConfig } from '#cli/config/parse.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { createAttestationLayer } from '#cli/emulators/publish/formats.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, pushAttestationTag, signImage } from '#cli/emulators/publish/sign.ts'
import { RegistryGate } from '#cli/emulators/registry/auth.ts'
import { route } from '#cli/emulators/registry/routes.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { createValidateApp } from '#functions/validate.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import { hashOf, review } from '#test/fakes/review.ts'
import { NO_KMS, policiesOf, START } from '#test/fakes/world.ts'
import { keyAttestor, POD_RULE } from '#test/shared/policy/documents.ts'
import type { Outages, Workload } from './draw.ts'
import { ATTESTATIONS, KEYS, print } from './grammar.ts'
import type { Image, Policy, Signature } from './oracle.ts'

/** It is only ever answered in this process. */
const HOST = 'registry.test'
const TOKEN = 'tokentokentokentokentokentoken22'
const ALIASES = 'arn:aws:kms:eu-central-1:111122223333:alias'

const createConfig = (onMissing: string) =>
  parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] }, onMissing },
    registries: { plainHttp: [HOST] },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
  })

const CONFIGS = { verify: createConfig('verify'), deny: createConfig('deny') }

const VERSIONS = {
  Pod: ['', 'v1'],
  Deployment: ['apps', 'v1'],
  CronJob: ['batch', 'v1'],
  Rollout: ['argoproj.io', 'v1alpha1'],
} as const

const PAIRS = new Map(
  KEYS.map((key) => {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const spki = new Uint8Array(publicKey.export({ type: 'spki', format: 'der' }))
    return [key, { spki, signer: localSigner(privateKey) }]
  }),
)

const toType = (attestation: string) => `https://example.com/${attestation}/v1`

export function toDocument({ variables, validations, listed, isRequired }: Policy) {
  const types = { 'countersign.dev/signature-predicate-types': listed.map(toType).join(',') }
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ImageValidatingPolicy',
    metadata: { name: 'written', ...(listed.length > 0 && { annotations: types }) },
    spec: {
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
      autogen: {
        podControllers: {
          controllers: ['deployments', 'cronjobs', 'rollouts.v1alpha1.argoproj.io'],
        },
      },
      attestors: KEYS.map((key) => keyAttestor(key, { kms: `awskms:///${ALIASES}/${key}` })),
      attestations: ATTESTATIONS.map((name) => ({ name, intoto: { type: toType(name) } })),
      validationConfigurations: { required: isRequired },
      variables: Object.entries(variables).map(([name, is]) => ({ name, expression: print(is) })),
      validations: validations.map((each) => ({ expression: print(each) })),
    },
  }
}

/** Loads the policy, and deploys it for each value of `outcomes.onMissing`. */
export async function deploy(policy: Policy) {
  const policies = await policiesOf([JSON.stringify(toDocument(policy))])
  return {
    verify: await createDeployment(CONFIGS.verify, policies),
    deny: await createDeployment(CONFIGS.deny, policies),
  }
}

/** The registry emulator without its socket, which would take most of the time. */
export class Registry {
  readonly #digests = new Map<Image, string>()
  readonly #settings = {
    gate: new RegistryGate(undefined, () => ''),
    repositories: new Map(),
    referrersApi: true,
    referrersPageSize: Number.POSITIVE_INFINITY,
  }

  readonly fetch: FetchPort = async (url, { method = 'GET', headers = {}, body = '' }) => {
    const { pathname, searchParams: params } = new URL(url)
    const call = { method, pathname, params, headers, body: Buffer.from(body) }
    const reply = route(call, this.#settings, undefined)
    const sent = new Map(
      Object.entries({ 'content-length': `${reply.body.length}`, ...reply.headers }),
    )
    const chunks = method === 'HEAD' ? [] : [new Uint8Array(reply.body)]
    const cancel = async () => undefined
    const read = async () => {
      const value = chunks.pop()
      return value ? { done: false as const, value } : { done: true as const }
    }
    return {
      status: reply.status,
      headers: { get: (name) => sent.get(name) ?? null },
      body: { getReader: () => ({ read, cancel }), cancel },
    }
  }

  /** Pushes an image, and signs and attests it. */
  async push(image: Image): Promise<void> {
    const target = { url: `http://${HOST}`, repository: image.name, fetch: this.fetch }
    const descriptor = await pushImage(target, { text: image.name, tag: '1' })
    this.#digests.set(image, descriptor.digest)
    const signed = { descriptor, reference: `${HOST}/${image.name}` }
    const getSigner = ({ key }: Signature) => PAIRS.get(key)!.signer
    const signatures = image.signatures.filter(({ attestation }) => !attestation)
    for (const [layout, some] of Map.groupBy(signatures, (each) => each.layout))
      await signImage(target, signed, some.map(getSigner), layout)
    const layers = []
    for (const each of image.signatures) {
      if (each.attestation === undefined) continue
      const about = { predicateType: toType(each.attestation), predicate: { result: each.result } }
      if (each.layout === 'tag')
        layers.push(await createAttestationLayer(signed, getSigner(each), about))
      else await attest(target, signed, getSigner(each), { ...about, layout: 'dsse' })
    }
    if (layers.length > 0) await pushAttestationTag(target, descriptor.digest, layers)
  }

  toObject({ kind, template }: Workload, names: 'tags' | 'digests'): JsonObject {
    const toContainers = (prefix: string, images: readonly Image[] = []) =>
      images.map((image, at) => ({
        name: `${prefix}${at}`,
        image: `${HOST}/${image.name}:1${names === 'tags' ? '' : `@${this.#digests.get(image)}`}`,
      }))
    const initContainers = toContainers('init', template?.initContainers)
    const spec = {
      containers: toContainers('main', template?.containers),
      ...(initContainers.length > 0 && { initContainers }),
    }
    const specs = {
      Pod: spec,
      Deployment: { template: { spec } },
      CronJob: { jobTemplate: { spec: { template: { spec } } } },
      Rollout: template
        ? { template: { spec } }
        : { workloadRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' } },
    }
    const apiVersion = VERSIONS[kind].filter(Boolean).join('/')
    return { apiVersion, kind, metadata: { name: 'web', namespace: 'shop' }, spec: specs[kind] }
  }
}

/** A new instance of both functions, which has cached nothing. */
export function start(deployment: Deployment, registry: Registry, outages: Outages) {
  const getPublicKey = async ({ keyId }: { keyId: string }) => {
    const key = keyId.replace(`${ALIASES}/`, '')
    if (outages[key] === 'disabled') throw new AdmissionError('KMS_REFUSED', `${key} is disabled`)
    if (outages[key] === 'down') throw new AdmissionError('KMS_UNAVAILABLE', `${key} is down`)
    return {
      spki: PAIRS.get(key)!.spki,
      keySpec: 'ECC_NIST_P256',
      keyUsage: 'SIGN_VERIFY',
      signingAlgorithms: ['ECDSA_SHA_256'],
    }
  }
  const platform = {
    env: { SEAL: btoa('s'.repeat(32)) },
    log() {},
    hash: nodeHash,
    now: () => START,
    maxBodyBytes: MAX_BODY_BYTES,
    fetch: registry.fetch,
    kms: { ...NO_KMS, getPublicKey },
  }
  const phases = { mutate: createMutateApp, validate: createValidateApp }
  const app = createApp(deployment, platform, phases)
  const send = async (phase: keyof typeof phases, object: JsonObject) => {
    const name = object.kind as Workload['kind']
    const [group, version] = VERSIONS[name]
    const kind = { group, version, kind: name }
    const resource = { group, version, resource: `${name.toLowerCase()}s` }
    const request = { object, kind, resource, requestKind: kind, requestResource: resource }
    const url = `https://functions/v1/prod/${TOKEN}/ivpol/${phase}?timeout=30s`
    const headers = new Map([['content-type', 'application/json']])
    const body = JSON.stringify(review(request))
    const reply = await app.fetch({ method: 'POST', url, headers }, { body })
    return JSON.parse(reply.body).response
  }
  return {
    /** The object with the patch of mutate. */
    async mutate(object: JsonObject): Promise<JsonObject> {
      const { patch } = await send('mutate', object)
      return patch ? applyPatch(object, JSON.parse(atob(patch))) : object
    },
    /** `admitted`, or the message of the denial. */
    async validate(object: JsonObject): Promise<string> {
      const { allowed, status } = await send('validate', object)
      return allowed ? 'admitted' : status.message
    },
  }
}
