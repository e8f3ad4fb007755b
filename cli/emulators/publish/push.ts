import { attachReferrer, type PushedReferrer } from '#cli/signing/attach.ts'
import type { PushTarget } from '#cli/signing/connection.ts'
import type { Descriptor } from '#shared/registry/types.ts'

export {
  describe,
  OCI_MANIFEST,
  type PushedLayer,
  pushBlob,
  pushLayer,
  pushLayers,
  pushManifest,
} from '#cli/signing/push.ts'
export { OCI_INDEX } from '#shared/registry/manifest.ts'
export type { PushedReferrer, PushTarget }

/** Pushes a referrer without waiting for other signers: push one image's referrers sequentially. */
export async function pushReferrer(
  target: PushTarget,
  subject: Descriptor,
  artifact: PushedReferrer,
): Promise<Descriptor> {
  return (await attachReferrer(target, subject, artifact)).descriptor
}
