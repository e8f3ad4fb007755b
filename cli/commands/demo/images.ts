import { generateKeyPairSync } from 'node:crypto'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { PushTarget } from '#cli/emulators/publish/push.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { localSigner, type Signer } from '#cli/emulators/publish/signer.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import type { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import type { JsonValue } from '#shared/json.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { signatureTag } from '#shared/signature/layouts/cosign.ts'

/** An image in the demo's registry. */
export interface DemoImage {
  /** By tag, as a developer writes it. */
  reference: string
  repository: string
  digest: string
}

/** Who signed an image, and where the signature is. */
export type DemoSignature =
  | 'release'
  | 'release-bundle'
  | 'other-key'
  | 'workflow'
  | 'workflow-bundle'
  | 'other-workflow'
  | 'nobody'

/** A workflow of the same repository, but not the one that releases. */
export const OTHER_WORKFLOW = 'https://ci.example.com/shop/api/test.yml@refs/heads/main'

const TAG = '1.0'

/**
 * Pushes and signs demo images with the release key in KMS, an untrusted local key, or a workflow's
 * short-lived keyless certificate.
 */
export function createImages(registry: LocalRegistry, release: Signer, sigstore: LocalSigstore) {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const other = localSigner(privateKey)

  async function sign(
    target: PushTarget,
    descriptor: Descriptor,
    by: DemoSignature,
  ): Promise<void> {
    const image = { descriptor, reference: `${registry.host}/${target.repository}` }
    switch (by) {
      case 'release':
        await signImage(target, image, [release], 'tag')
        return
      case 'release-bundle':
        await signImage(target, image, [release], 'dsse')
        return
      case 'other-key':
        await signImage(target, image, [other], 'tag')
        return
      case 'workflow':
        await signImage(target, image, [keylessSigner(sigstore)], 'tag')
        return
      case 'workflow-bundle':
        await signImage(target, image, [keylessSigner(sigstore)], 'dsse')
        return
      case 'other-workflow': {
        const names = { uri: [OTHER_WORKFLOW] }
        await signImage(target, image, [keylessSigner(sigstore, { leaf: { names } })], 'dsse')
        return
      }
      case 'nobody':
        return
    }
  }

  return {
    /** A new image under `shop/<name>`. */
    async push(name: string, by: DemoSignature): Promise<DemoImage> {
      const repository = `shop/${name}`
      const target = { url: registry.url, repository }
      const descriptor = await pushImage(target, { text: `hello from ${name}\n`, tag: TAG })
      await sign(target, descriptor, by)
      const reference = `${registry.host}/${repository}:${TAG}`
      return { reference, repository, digest: descriptor.digest }
    },
    /** Attaches an attestation by the release workflow, as a Sigstore bundle. */
    async attest(image: DemoImage, predicateType: string, predicate: JsonValue): Promise<void> {
      const { repository, digest, reference } = image
      const target = { url: registry.url, repository }
      const stored = registry.repositories.get(repository)?.manifest(digest)
      if (stored === undefined) throw new TypeError(`${reference} was not pushed here`)
      const descriptor = { mediaType: stored.mediaType, digest, size: stored.bytes.length }
      const attested = { predicateType, predicate, layout: 'dsse' as const }
      await attest(target, { descriptor, reference }, keylessSigner(sigstore), attested)
    },
    /** Deletes an image's signature tag, as when a release is withdrawn. */
    withdraw({ repository, digest }: DemoImage): void {
      registry.repositories.get(repository)?.tags.delete(signatureTag(digest))
    },
  }
}

/** The image as mutate leaves it in the object. */
export function pinnedReference({ reference, digest }: DemoImage): string {
  return `${reference}@${digest}`
}
