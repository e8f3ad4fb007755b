import { createPayload } from '#cli/commands/bundle/write.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import { exception, RULE } from '#test/cli/commands/exception-scope/project.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { mintChain } from '#test/fakes/constraints.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { hashOf } from '#test/fakes/review.ts'
import { when } from '#test/shared/engine/validating/setup.ts'
import { policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { ISSUED, NOW, newKey, TOKEN } from './setup.ts'

const KEY = newKey()
const PACKAGED = JSON.parse(fromUtf8(loadPublicGoodSeed().trustedRoot))
/** The packaged root without its first certificate authority. */
export const OWN_ROOT = JSON.stringify({
  ...PACKAGED,
  certificateAuthorities: PACKAGED.certificateAuthorities.slice(1),
})
const CA = pemOf(mintChain([], []).root)

export const notary = (certs: object = { value: CA }, name = 'notary') =>
  policyDocument({ attestors: [{ name: 'ca', notary: { certs } }] }, name)

export function annotate(document: ReturnType<typeof notary>, mode: string) {
  const annotations = { 'countersign.dev/notary-revocation': mode }
  return { ...document, metadata: { ...document.metadata, annotations } }
}

export function keyless(more: object = {}, name = 'keyless') {
  const identities = [{ issuer: 'https://issuer.example.com', subject: 'me' }]
  const cosign = { keyless: { identities }, ...more }
  return policyDocument({ attestors: [{ name: 'ci', cosign }] }, name)
}

export const POLICY = validatingDocument()
export const inNamespaces = (...names: string[]) =>
  when(`request.namespace in ${JSON.stringify(names)}`)
export const waiver = (spec: object, policy = RULE) =>
  exception('shop/waiver', { policyRefs: [policy], ...spec })

/** Reads a project of these documents and config keys, as `build` and `bundle` do. */
export function readProject(documents: object[], keys: object = {}) {
  const config = {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
    policyBundle: { url: 'https://policies.example.com/prod.json', key: { file: 'policies.pub' } },
    ...keys,
  }
  const project = scratch({
    'countersign.yaml': JSON.stringify(config),
    'policies.pub': KEY.pem,
    'root.json': OWN_ROOT,
    'policies/a.yaml': documents,
  })
  return readDeployment(project.at('countersign.yaml'))
}

type Project = Awaited<ReturnType<typeof readProject>>

/** The policies of functions that were built from one project, and load the bundle of another. */
export async function loadBundle(signed: Project, { deployment }: Project, isStored = false) {
  const bytes = createPayload(signed.deployment, { sequence: 1, issuedAt: ISSUED }, signed.leftOut)
  // A stored bundle may not say what the config has supplied.
  const stored = JSON.stringify(JSON.parse(fromUtf8(bytes)), (key, value) =>
    key === 'fromConfig' ? undefined : value,
  )
  const payload = isStored ? utf8(stored) : bytes
  const accepted = await acceptPayload(payload, deployment.config, undefined, NOW, deployment)
  return accepted!.deployment.policies
}
