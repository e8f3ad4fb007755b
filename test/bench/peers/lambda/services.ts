import pLimit from 'p-limit'
import { startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Images, TaggedImage } from '../images.ts'

/** What the network adds to each request. */
export const DELAYS_MS = { functions: 5, kms: 10, registry: 30 }

export type Services = Awaited<ReturnType<typeof startServices>>

/**
 * A KMS with the signing and the sealing key, and a registry that asks for a token for each repository.
 * Both are emulators, which leave more CPU to the instances than real programs would.
 */
export async function startServices(workspace: Workspace) {
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true'
  const kms = await startKms()
  workspace.onClose(kms.close)
  await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: 'alias/release' })
  await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC', alias: 'alias/seal' })
  kms.fail({ kind: 'slow', ms: DELAYS_MS.kms })
  const signer = await kmsSigner({
    keyId: 'alias/release',
    region: kms.region,
    endpoint: kms.url,
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  })
  const registry = await startRegistry({
    auth: { kind: 'bearer', expiresIn: 300 },
    delayMs: DELAYS_MS.registry,
  })
  workspace.onClose(registry.close)
  // Images are made here, without a token or a delay.
  const staging = await startRegistry()
  workspace.onClose(staging.close)
  let pushes = 0

  async function push(isSigned: boolean): Promise<TaggedImage> {
    const repository = `app-${pushes++}`
    const target = { url: staging.url, repository }
    const reference = `${registry.host}/${repository}`
    const descriptor = await pushImage(target, { text: repository, tag: '1' })
    // Under a `.sig` tag, since Ratify does not read Sigstore bundles.
    if (isSigned) await signImage(target, { descriptor, reference }, [signer], 'tag')
    registry.repositories.set(repository, staging.repositories.get(repository)!)
    return { tag: `${reference}:1`, digest: descriptor.digest }
  }

  const pem = signer.publicKey.export({ type: 'spki', format: 'pem' }).toString()
  const images: Images = {
    host: registry.host,
    keyFile: workspace.write('release.pub', pem),
    requests: () => registry.requests.length,
    unsigned: () => push(false),
    signed: (length) => pLimit(8).map(Array.from({ length }), () => push(true)),
  }
  return { kms, images }
}
