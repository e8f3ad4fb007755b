import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'
import { OCI_CONFIG } from '#cli/signing/push.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { describe, OCI_MANIFEST, type PushTarget, pushBlob, pushManifest } from './push.ts'

const OCI_LAYER = 'application/vnd.oci.image.layer.v1.tar+gzip'

export interface ImageContents {
  /** The one file of its one layer, as `/hello`. Different text gives a different digest. */
  text: string
  tag?: string
  /** Default `amd64`. */
  architecture?: string
  labels?: Record<string, string>
}

/** Pushes a valid one-layer Linux image. The same contents give the same digest. */
export async function pushImage(target: PushTarget, contents: ImageContents): Promise<Descriptor> {
  const body = Buffer.from(contents.text)
  const header = { name: 'hello', size: body.length, mode: 0o755, mtime: new Date(0) }
  const tar = await packTar([{ header, body }])
  const config = {
    architecture: contents.architecture ?? 'amd64',
    os: 'linux',
    config: { Cmd: ['/hello'], Labels: contents.labels ?? {} },
    rootfs: { type: 'layers', diff_ids: [describe(tar, OCI_LAYER).digest] },
    history: [{ created: '1970-01-01T00:00:00Z', created_by: 'COPY hello /hello' }],
  }
  const manifest = {
    schemaVersion: 2,
    mediaType: OCI_MANIFEST,
    config: await pushBlob(target, Buffer.from(JSON.stringify(config)), OCI_CONFIG),
    layers: [await pushBlob(target, gzipSync(tar), OCI_LAYER)],
  }
  return pushManifest(target, manifest, contents.tag === undefined ? {} : { tag: contents.tag })
}
