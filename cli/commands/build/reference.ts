import { generateKeyPairSync, randomBytes, randomUUID } from 'node:crypto'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import {
  POLICY_FILE,
  POLICY_TEXT,
  REVIEWED_POLICY,
  toReviewPolicy,
} from '#cli/common/sample-policies/demo.ts'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import type { HttpEvent } from '#functions/runtimes/lambda/handler.ts'
import { podRequest } from '#shared/admission/image-review.ts'
import type { Phase } from '#shared/admission/response.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { JsonObject } from '#shared/json.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'

/**
 * The deployment that cold starts are timed with: the shipped policy with a PEM key, a secret as
 * the sealing key, and a Pod of three signed images by tag. Nothing in it names a host but the
 * local registry.
 */
export interface Reference {
  /** The config document and the policy files that the deployment is made of. */
  project: { config: object; files: { name: string; text: string }[] }
  deployment: Deployment
  env: Readonly<Record<string, string>>
  pod: JsonObject
  /** The creation of a Pod, as a webhook gets it. */
  review(phase: Phase, pod: JsonObject): HttpEvent
  imageReview: HttpEvent
}

const CLUSTER = 'reference'

/** Pushes and signs the reference images. */
export async function createReference(registry: LocalRegistry): Promise<Reference> {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const pushed = await Promise.all(
    ['api', 'proxy', 'agent'].map(async (repository) => {
      const target = { url: registry.url, repository }
      const descriptor = await pushImage(target, { text: repository, tag: '1' })
      const reference = `${registry.host}/${repository}`
      await signImage(target, { descriptor, reference }, [localSigner(privateKey)], 'tag')
      return { tagged: `${reference}:1`, pinned: `${reference}@${descriptor.digest}` }
    }),
  )
  const images = pushed.map(({ tagged }) => tagged)
  const token = newToken()
  const pem = String(publicKey.export({ type: 'spki', format: 'pem' }))
  const containers = images.map((image, index) => ({ name: `c${index}`, image }))
  const event = (route: string, body: object): HttpEvent => ({
    version: '2.0',
    rawPath: `/v1/${CLUSTER}/${token}/${route}`,
    rawQueryString: 'timeout=10s',
    headers: { 'content-type': 'application/json' },
    requestContext: { http: { method: 'POST', sourceIp: '127.0.0.1' } },
    body: JSON.stringify(body),
  })
  const namespace = 'shop'
  const request = podRequest({ images, annotations: {}, namespace }, randomUUID())
  const project = await describeProject(pem, registry.host, token)
  const { policies } = await loadPolicies(project.files, {})
  const deployment = await createDeployment(parseConfig(project.config), policies)
  const hashes = await getUrlHashes(deployment)
  return {
    project,
    deployment,
    env: { SEAL: randomBytes(32).toString('base64') },
    pod: {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web', namespace },
      spec: { containers },
    },
    review: (phase, object) =>
      event(`ivpol/${phase}/signed-images/${hashes}`, {
        apiVersion: 'admission.k8s.io/v1',
        kind: 'AdmissionReview',
        request: { ...request, name: 'web', object },
      }),
    imageReview: event('image-review', {
      apiVersion: 'imagepolicy.k8s.io/v1alpha1',
      kind: 'ImageReview',
      // An image review cannot pin images.
      spec: { containers: pushed.map(({ pinned }) => ({ image: pinned })), namespace },
    }),
  }
}

async function describeProject(
  pem: string,
  host: string,
  token: string,
): Promise<Reference['project']> {
  const text = POLICY_TEXT.replace(/kms: awskms:.*/, `data: ${JSON.stringify(pem)}`)
  const files = [
    { name: POLICY_FILE, text },
    { name: 'reviewed.yaml', text: toReviewPolicy(text) },
  ]
  const imageReview = { policies: [REVIEWED_POLICY] }
  const config = {
    policies: '.',
    endpoint: 'https://127.0.0.1',
    outcomes: { key: { secrets: [{ id: 'reference', env: 'SEAL' }] } },
    registries: { plainHttp: [host] },
    clusters: [{ name: CLUSTER, tokens: [await hashToken(token)], imageReview }],
  }
  return { config, files }
}
