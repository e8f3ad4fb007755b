import { type ImageContents, pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, type PushTarget, pushManifest } from '#cli/emulators/publish/push.ts'
import type { Descriptor } from '#shared/registry/types.ts'

/** Pushes a multi-arch index and its two platform images. Without `armText`, they have the same layer. */
export async function pushMultiArchImage(
  target: PushTarget,
  contents: Omit<ImageContents, 'architecture'> & { armText?: string },
): Promise<{ index: Descriptor; platforms: Record<'amd64' | 'arm64', Descriptor> }> {
  const { tag, armText = contents.text, ...untagged } = contents
  const amd64 = await pushImage(target, { ...untagged, architecture: 'amd64' })
  const arm64 = await pushImage(target, { ...untagged, text: armText, architecture: 'arm64' })
  const manifests = Object.entries({ amd64, arm64 }).map(([architecture, descriptor]) => ({
    ...descriptor,
    platform: { architecture, os: 'linux' },
  }))
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const index = await pushManifest(target, body, tag === undefined ? {} : { tag })
  return { index, platforms: { amd64, arm64 } }
}

/** CEL that is true if the image `i` is none that `pushUsersIndex` has marked as root's. */
export const NOT_ROOT = "getImageData(i).config.config.Labels.user != 'root'"

/**
 * Pushes an index under the tag `1`. An entry such as `linux/arm64 root` has a platform, which may be
 * empty, and the label `user` of its image. The registry lacks the image of the user `gone`.
 */
export async function pushUsersIndex(target: PushTarget, entries: readonly string[]) {
  const manifests = []
  for (const entry of entries) {
    const [platform = '', user = 'app'] = entry.split(' ')
    const [os, architecture, variant] = platform.split('/')
    const image = await pushImage(target, {
      text: entry,
      ...(architecture && { architecture }),
      labels: { user },
    })
    manifests.push({
      ...image,
      ...(user === 'gone' && { digest: `sha256:${'0'.repeat(64)}` }),
      ...(platform && { platform: { os, architecture, variant } }),
    })
  }
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const descriptor = await pushManifest(target, body, { tag: '1' })
  const reference = `${new URL(target.url).host}/${target.repository}`
  const digests = manifests.map(({ digest }) => digest)
  return { descriptor, reference, digests, pinned: `${reference}:1@${descriptor.digest}` }
}
