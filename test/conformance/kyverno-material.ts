import type { Signer } from '#cli/emulators/publish/evidence.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { type Minted, mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { publish, workflow } from '#test/fakes/publish.ts'
import { createRegistries, type Registries } from '#test/fakes/registries.ts'
import { SOURCES } from '#test/fakes/runtime.ts'

/** The time of all signing and verification, in epoch milliseconds. */
export const NOW = SOURCES.now()

const SUBJECT =
  'https://github.com/kyverno/test-images/.github/workflows/cosign.yml@refs/heads/main'
const ISSUER = 'https://token.actions.githubusercontent.com'
const TEST_IMAGE = 'ghcr.io/kyverno/test-verify-image'

/** A placeholder for the signed image's digest in generated case files. */
export const SIGNED_DIGEST = 'sha256:signed'

/** Fake registries that serve the images of Kyverno's cases, signed with test keys. */
export interface Material {
  registries: Registries
  trustedRoot: string
  /** Replaces the certificates and image digests in a case file with those of this run. */
  substitute(text: string): string
  close(): Promise<void>
}

export async function createMaterial(): Promise<Material> {
  const registries = createRegistries()
  const root = mintRoot()
  const chain: readonly Minted[] = [mint({ issuer: root }), root]
  const sigstore = new LocalSigstore(Math.floor(NOW / 1000))
  const builder = workflow(sigstore, SUBJECT, ISSUER)
  const digests = await publishAll(registries, chain, builder)
  return {
    registries,
    trustedRoot: JSON.stringify(sigstore.trustedRoot()),
    substitute: (text) =>
      digests.reduce(
        (changed, [from, to]) => changed.replaceAll(from, to),
        withCertificate(text, pemOf(root)),
      ),
    close: () => registries.close(),
  }
}

/** Publishes and signs each image as the cases expect. Returns the digest substitutions. */
async function publishAll(
  registries: Registries,
  chain: readonly Minted[],
  builder: Signer,
): Promise<[from: string, to: string][]> {
  const sbom = {
    artifactType: 'sbom/cyclone-dx',
    payload: { bomFormat: 'CycloneDX' },
    notary: chain,
  }
  const signed = await publish(registries, `${TEST_IMAGE}:signed`, {
    notary: [chain],
    referrers: [sbom],
  })
  await publish(registries, `${TEST_IMAGE}:unsigned`)
  await publish(registries, `${TEST_IMAGE}:latest`)
  const keyless = await publish(registries, `${TEST_IMAGE}:signed-keyless`, { cosign: [builder] })
  const predicate = { buildDefinition: {}, runDetails: {} }
  await publish(registries, 'ghcr.io/kyverno/test-images/cosign:github-attestation', {
    cosign: [builder],
    attestations: [{ predicateType: 'https://slsa.dev/provenance/v1', predicate, by: builder }],
  })
  await publish(registries, 'public.ecr.aws/docker/library/nginx:latest')
  await publish(registries, 'public.ecr.aws/docker/library/busybox:latest')
  await publish(registries, 'registry.k8s.io/pause:latest')
  const arm = await publish(registries, 'arm64v8/busybox:latest', { architecture: 'arm64' })
  return [
    [SIGNED_DIGEST, signed.digest],
    ['sha256:445a99db22e9add9bfb15ddb1980861a329e5dff5c88d7eec9cbf08b6b2f4eb1', keyless.digest],
    ['sha256:fa8dc70514f29471fe118446e3f84040b19791531ec197836a4f43baf13d744b', arm.digest],
  ]
}

const CERTIFICATE = /( *)-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g

/** Replaces every certificate, preserving its indentation. */
function withCertificate(text: string, pem: string): string {
  return text.replaceAll(CERTIFICATE, (_, indent: string) =>
    pem
      .trimEnd()
      .split('\n')
      .map((line) => indent + line)
      .join('\n'),
  )
}
