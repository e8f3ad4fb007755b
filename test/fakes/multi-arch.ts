import { type ImageContents, pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, type PushTarget, pushManifest } from '#cli/emulators/publish/push.ts'
import type { Descriptor } from '#shared/registry/types.ts'

/** Pushes a multi-arch index and its two platform images. */
export async function pushMultiArchImage(
  target: PushTarget,
  contents: Omit<ImageContents, 'architecture'>,
): Promise<{ index: Descriptor; platforms: Record<'amd64' | 'arm64', Descriptor> }> {
  const { tag, ...untagged } = contents
  const amd64 = await pushImage(target, { ...untagged, architecture: 'amd64' })
  const arm64 = await pushImage(target, { ...untagged, architecture: 'arm64' })
  const manifests = Object.entries({ amd64, arm64 }).map(([architecture, descriptor]) => ({
    ...descriptor,
    platform: { architecture, os: 'linux' },
  }))
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const index = await pushManifest(target, body, tag === undefined ? {} : { tag })
  return { index, platforms: { amd64, arm64 } }
}
