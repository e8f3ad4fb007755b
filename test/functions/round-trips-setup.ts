import type { KeyObject } from 'node:crypto'
import { onTestFinished } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { startKms } from '#cli/emulators/kms/server.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeNetwork } from '#functions/adapters/network-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { hashOf, review } from '#test/fakes/review.ts'
import { podWith } from '#test/fakes/world.ts'
import {
  byNotary,
  PROVENANCE,
  root,
  SLSA,
  validity,
  world,
} from '#test/shared/engine/attestations/setup.ts'
import { start } from '#test/shared/registry/setup.ts'

const TOKEN = 'tokentokentokentokentokentoken22'
const LOGIN = { username: 'AWS', password: 'password' }
const ECR = '111122223333.dkr.ecr.eu-central-1.amazonaws.com'
const SBOM = 'application/spdx+json'

export interface Scene {
  signed?:
    | 'tag'
    | 'bundle'
    | 'attestation tag'
    | 'attestation bundle'
    | 'notary'
    | 'notary attestation'
  /** By default the registry asks for a token, and its password is in Secrets Manager. */
  login?: 'ecr' | 'none'
  referrersApi?: false
}

/** The names of calls in the tests. Any request to a registry that gets a 401 is a `challenge`. */
const CALLS: [name: string, pattern: RegExp][] = [
  ['seal-key', /GenerateMac/],
  ['key', /GetPublicKey/],
  ['secret', /GetSecretValue/],
  ['ecr', /GetAuthorizationToken/],
  ['token', /\/token/],
  ['challenge', /refused/],
  ['tag', /^HEAD/],
  ['.sig', /\.sig/],
  ['.att', /\.att/],
  ['index', /manifests\/sha256-/],
  ['manifest', /manifests\//],
  ['referrers', /referrers\//],
  ['blob', /blobs\//],
]

const AWS_REPLIES: Record<string, object> = {
  secret: { SecretString: LOGIN.password },
  ecr: { authorizationData: [{ authorizationToken: btoa('AWS:password'), expiresAt: 4e9 }] },
}

/** A new instance of mutate, whose signing key and sealing key are in KMS. */
export async function startInstance({ signed = 'tag', login, referrersApi }: Scene) {
  const auth = { kind: login === 'ecr' ? ('basic' as const) : ('bearer' as const), ...LOGIN }
  const registry = await start({
    ...(login !== 'none' && { auth }),
    referrersApi: referrersApi ?? true,
  })
  const kms = await startKms()
  onTestFinished(() => kms.close())
  const key = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
  const mac = await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC' })
  const host = login === 'ecr' ? ECR : registry.host
  let beforeCall = async (_name: string) => {}

  const fetch: FetchPort = async (address, init) => {
    const [url, headers] = [new URL(address), new Headers(init.headers)]
    const isRefused = login !== 'none' && !headers.has('authorization')
    const line = `${init.method} ${url.pathname} ${headers.get('x-amz-target')} ${isRefused && 'refused'}`
    const [name = line] = CALLS.find(([, pattern]) => pattern.test(line)) ?? []
    await beforeCall(name)
    if (AWS_REPLIES[name]) return Response.json(AWS_REPLIES[name])
    const server = url.host === host ? registry : kms
    return nodeNetwork.fetch(`${server.url}${url.pathname}${url.search}`, init)
  }
  const stored = { host, usernameEnv: 'USER', passwordEnv: 'PASSWORD' }
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { kms: `awskms:///${mac.arn}` } },
    registries: {
      plainHttp: [registry.host],
      credentials: [login ? { provider: 'amazon' } : stored],
    },
    ...(!login && {
      secrets: { region: kms.region, variables: { PASSWORD: { secretsManager: 'robot' } } },
    }),
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
  })
  const env = {
    USER: 'AWS',
    AWS_REGION: kms.region,
    AWS_ACCESS_KEY_ID: 'AKIATEST',
    AWS_SECRET_ACCESS_KEY: 'test',
  }
  const app = createApp(
    await createDeployment(config, await world.load([createPolicy(signed, key.arn)])),
    {
      env,
      log() {},
      hash: nodeHash,
      now: () => world.clock.now,
      maxBodyBytes: MAX_BODY_BYTES,
      fetch,
    },
    ALL_PHASES,
  )

  async function push(
    repository: string,
    tag: string,
    signingKey = (key.material as { privateKey: KeyObject }).privateKey,
  ) {
    const target = { url: registry.url, repository, login: LOGIN }
    const descriptor = await pushImage(target, { text: repository + tag, tag })
    const image = { descriptor, reference: `${host}/${repository}` }
    const [signer, layout] = [
      localSigner(signingKey),
      signed.endsWith('tag') ? 'tag' : 'dsse',
    ] as const
    if (signed.startsWith('notary')) {
      const sbom = { artifactType: SBOM, layers: [{ mediaType: SBOM, bytes: Buffer.from('{}') }] }
      const subject =
        signed === 'notary' ? descriptor : await pushReferrer(target, descriptor, sbom)
      await signNotary(target, subject, [mint({ issuer: root, validity }), root])
    } else if (signed.startsWith('attestation'))
      await attest(target, image, signer, { ...PROVENANCE, layout })
    else await signImage(target, image, [signer], layout)
    return { tag: `${image.reference}:${tag}`, digest: `${image.reference}@${descriptor.digest}` }
  }

  /** Returns the policy's status, if mutate has sealed it. */
  async function mutate(images: string | string[], onCall: typeof beforeCall = async () => {}) {
    beforeCall = onCall
    const url = `https://admission.example.com/v1/prod/${TOKEN}/ivpol/mutate?timeout=30s`
    const headers = new Map([['content-type', 'application/json']])
    const body = JSON.stringify(review({ object: podWith([images].flat()) }))
    const reply = await app.fetch({ method: 'POST', url, headers }, { body })
    const patch = atob(JSON.parse(reply.body).response.patch)
    return /status\W+(\w+).*seal/.exec(patch)?.[1] ?? patch
  }
  return { registry, push, mutate }
}

function createPolicy(signed: string, arn: string): string {
  const isNotary = signed.startsWith('notary')
  const cosign = { key: { kms: `awskms:///${arn}` }, ctlog: { insecureIgnoreTlog: true } }
  const call = signed.includes('attestation')
    ? 'verifyAttestationSignatures(i, attestations.a,'
    : 'verifyImageSignatures(i,'
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ImageValidatingPolicy',
    metadata: { name: 'signed' },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      attestors: [{ ...(isNotary ? byNotary(root) : { cosign }), name: 'a' }],
      attestations: [
        { name: 'a', ...(isNotary ? { referrer: { type: SBOM } } : { intoto: { type: SLSA } }) },
      ],
      validations: [{ expression: `images.containers.all(i, ${call} [attestors.a]) > 0)` }],
    },
  })
}
