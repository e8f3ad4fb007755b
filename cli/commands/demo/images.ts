import { generateKeyPairSync } from 'node:crypto'
import { PROVENANCE } from '#cli/common/sample-policies/demo.ts'
import { keylessSigner, localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import type { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import type { JsonValue } from '#shared/json.ts'
import { signatureTag } from '#shared/signature/layouts/cosign.ts'

/** An image in the demo's registry. */
export interface DemoImage {
  /** The reference by tag, as a developer writes it. */
  tagged: string
  /** The reference with the digest that mutate appends. */
  pinned: string
  repository: string
  digest: string
}

/** How to sign an image. Without options, it is unsigned. */
interface PushOptions {
  signer?: 'release-key' | 'other-key' | 'workflow' | 'other-workflow'
  /** Stores the signature as a Sigstore bundle instead of under a tag. */
  bundle?: boolean
  /** A provenance predicate, which the release workflow attests. */
  provenance?: JsonValue
}

/** A workflow of the same repository that the policies do not trust. */
export const OTHER_WORKFLOW = 'https://ci.example.com/shop/api/test.yml@refs/heads/main'

/** Returns functions that push, sign and unsign images in the demo's registry. */
export function createImages(registry: LocalRegistry, release: Signer, sigstore: LocalSigstore) {
  const signers = {
    'release-key': () => release,
    'other-key': () => localSigner(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey),
    workflow: () => keylessSigner(sigstore),
    'other-workflow': () => keylessSigner(sigstore, { leaf: { names: { uri: [OTHER_WORKFLOW] } } }),
  }
  return {
    /** Pushes a new image as `shop/<name>:1.0`. */
    async push(name: string, { signer, bundle, provenance }: PushOptions = {}): Promise<DemoImage> {
      const repository = `shop/${name}`
      const target = { url: registry.url, repository }
      const descriptor = await pushImage(target, { text: `hello from ${name}\n`, tag: '1.0' })
      const image = { descriptor, reference: `${registry.host}/${repository}` }
      if (signer) await signImage(target, image, [signers[signer]()], bundle ? 'dsse' : 'tag')
      if (provenance) {
        const statement = { predicateType: PROVENANCE, predicate: provenance }
        await attest(target, image, signers.workflow(), { ...statement, layout: 'dsse' })
      }
      const { digest } = descriptor
      const tagged = `${image.reference}:1.0`
      return { tagged, pinned: `${tagged}@${digest}`, repository, digest }
    },
    deleteSignature({ repository, digest }: DemoImage): void {
      registry.repositories.get(repository)?.tags.delete(signatureTag(digest))
    },
  }
}
