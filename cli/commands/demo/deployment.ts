import path from 'node:path'
import { hashOf } from '#cli/common/token.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { toDiagnostic } from '#cli/config/policy-files.ts'
import { ISSUER, type LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { createDeployment } from '#functions/deployment/create.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { EXCUSED_POLICY, exceptionTexts } from './exceptions.ts'
import { POLICY_FILE, POLICY_TEXT } from './policy.ts'
import { provenancePolicy } from './provenance-policy.ts'
import { REVIEWED_POLICY, reviewPolicy } from './review-policy.ts'

/**
 * The demo's policies: the shipped example, its Audit, Warn, keyless, exception and image review
 * variants, and a provenance policy.
 */
export type PolicyName =
  | 'signed-images'
  | 'signed-images-audit'
  | 'signed-images-warn'
  | 'signed-images-keyless'
  | 'signed-images-excused'
  | 'reviewed-images'
  | 'built-images'
export type ClusterName = 'prod-eu' | 'prod-us'

/** The emulators and tokens that the demo's config refers to. */
export interface DemoServices {
  registryHost: string
  kms: { url: string; region: string }
  sigstore: LocalSigstore
  tokens: Readonly<Record<ClusterName, string>>
}

/**
 * The deployment the demo's functions run: policies and config, loaded and checked. The
 * policy is the one that ships, with its key reference pointed at the local KMS.
 */
export async function demoDeployment(services: DemoServices): Promise<Deployment> {
  const { kms, sigstore } = services
  const host = new URL(kms.url).host
  const text = POLICY_TEXT.replaceAll('awskms:///', `awskms://${host}/`)
  const files = [
    { name: POLICY_FILE, text },
    { name: 'audit.yaml', text: variant(text, 'signed-images-audit', 'Audit') },
    { name: 'warn.yaml', text: variant(text, 'signed-images-warn', 'Warn') },
    { name: 'keyless.yaml', text: keyless(text) },
    { name: 'built.yaml', text: provenancePolicy(MIRROR) },
    { name: 'excused.yaml', text: variant(text, EXCUSED_POLICY, 'Deny') },
    { name: 'reviewed.yaml', text: reviewPolicy(text) },
    { name: 'exceptions.yaml', text: exceptionTexts() },
  ]
  const loaded = await loadPolicies(files, {
    kmsRegion: kms.region,
    kmsEndpoints: [kms.url],
    // Stands in for the file that `countersign trust` would write for this mirror.
    trustedRoot: (mirror) =>
      mirror === MIRROR ? JSON.stringify(sigstore.trustedRoot()) : undefined,
  })
  if (loaded.errors.length > 0) {
    const errors = loaded.errors.map(toDiagnostic)
    throw new AdmissionError('POLICY_INVALID', `${POLICY_FILE} does not load`, { errors })
  }
  const config = await demoConfig(services, host)
  return createDeployment(config, loaded.policies)
}

function variant(text: string, name: PolicyName, action: 'Deny' | 'Audit' | 'Warn'): string {
  return text
    .replace('name: signed-images', `name: ${name}`)
    .replace('validationActions: [Deny]', `validationActions: [${action}]`)
}

/** The policy with a keyless attestor for the release workflow instead of the release key. */
function keyless(text: string): string {
  const attestor = `      cosign:
        keyless:
          identities:
            - issuer: ${ISSUER}
              subject: ${SUBJECT}
        tuf:
          mirror: ${MIRROR}
`
  return text
    .replace('name: signed-images', 'name: signed-images-keyless')
    .replace(/ {6}cosign:\n(?: {8}.*\n)+/, attestor)
    .replaceAll('signed by the release key', 'signed by the release workflow')
}

async function demoConfig({ registryHost, kms, tokens }: DemoServices, kmsHost: string) {
  const clusters = await Promise.all(
    Object.entries(tokens).map(async ([name, token]) => ({
      name,
      tokens: [await hashOf(token)],
      imageReview: { policies: [REVIEWED_POLICY] },
    })),
  )
  return parseConfig({
    policies: path.dirname(POLICY_FILE),
    endpoint: 'https://127.0.0.1',
    outcomes: { key: { kms: `awskms://${kmsHost}/${SEAL_KEY}` } },
    kms: { region: kms.region, endpoints: [kms.url] },
    registries: { plainHttp: [registryHost] },
    // The demo does not read events, and they would be logged after the last response.
    events: { log: false },
    clusters,
  })
}

/** A placeholder TUF URL. It is never contacted: the trusted root is compiled into the policy. */
const MIRROR = 'https://tuf.example.com'

/** Aliases of the demo's two KMS keys; the first is named in the policy. */
export const RELEASE_KEY = 'alias/countersign-release'
export const SEAL_KEY = 'alias/countersign-seal'
