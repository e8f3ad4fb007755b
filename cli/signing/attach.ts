import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { getMediaType, OCI_INDEX } from '#shared/registry/manifest.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { EMPTY_TYPE } from '#shared/signature/layouts/referrer.ts'
import { type PushTarget, send } from './connection.ts'
import {
  OCI_CONFIG,
  OCI_MANIFEST,
  type PushedLayer,
  pushBlob,
  pushLayer,
  pushLayers,
  pushManifest,
} from './push.ts'
import { SharedTag } from './shared-tag.ts'

export interface PushedReferrer {
  /** `null` omits the field, so that the config's media type identifies the artifact. */
  artifactType: string | null
  layers: readonly PushedLayer[]
  annotations?: Record<string, string>
  /** The empty config of OCI 1.1 unless given. */
  config?: { mediaType: string; bytes: Uint8Array }
  /** What the fallback index says instead of `artifactType`; `null` leaves the field out, as older writers do. */
  fallbackArtifactType?: string | null
}

/** What was pushed, and the shared tag that lists it, if it takes one. */
export interface Attached {
  descriptor: Descriptor
  tag?: SharedTag
}

/** The empty config of OCI 1.1. */
export const OCI_EMPTY = { mediaType: EMPTY_TYPE, bytes: Buffer.from('{}') }

/**
 * Pushes an artifact whose `subject` is the given image. On a registry without the referrers API it
 * is added to the fallback tag `sha256-<hex>` (OCI distribution spec, pushing manifests with
 * subject).
 */
export async function attachReferrer(
  target: PushTarget,
  subject: Descriptor,
  artifact: PushedReferrer,
): Promise<Attached> {
  const { artifactType, config = OCI_EMPTY, layers } = artifact
  const annotations = artifact.annotations && { annotations: artifact.annotations }
  const descriptor = await pushManifest(target, {
    schemaVersion: 2,
    mediaType: OCI_MANIFEST,
    ...(artifactType !== null && { artifactType }),
    config: await pushBlob(target, config.bytes, config.mediaType),
    layers: await pushLayers(target, layers),
    subject: { mediaType: subject.mediaType, digest: subject.digest, size: subject.size },
    ...annotations,
  })
  if (await listsReferrers(target, subject.digest)) return { descriptor }
  const { fallbackArtifactType: listedType = artifactType ?? config.mediaType } = artifact
  const tag = new SharedTag(target, subject.digest.replace(':', '-'), {
    list: 'manifests',
    manifest: async (manifests, before) => ({
      ...before,
      schemaVersion: 2,
      mediaType: OCI_INDEX,
      manifests,
    }),
  })
  await tag.add({
    ...descriptor,
    ...(listedType !== null && { artifactType: listedType }),
    ...annotations,
  })
  return { descriptor, tag }
}

/** Adds a layer to cosign's `.sig` or `.att` tag. */
export async function attachLayer(
  target: PushTarget,
  name: string,
  layer: PushedLayer,
): Promise<Attached> {
  const descriptor = await pushLayer(target, layer)
  const tag = new SharedTag(target, name, {
    list: 'layers',
    manifest: (layers, before) => layersManifest(target, layers, before),
  })
  await tag.add(descriptor)
  return { descriptor, tag }
}

/**
 * The manifest of a `.sig` or `.att` tag, after pushing its config. One that exists keeps its media
 * types, which are Docker's where a registry takes no others.
 */
export async function layersManifest(
  target: PushTarget,
  layers: readonly JsonValue[],
  before: JsonObject = {},
): Promise<object> {
  const digests = layers.flatMap((layer) => (isJsonObject(layer) ? [layer.digest] : []))
  const rootfs = { type: 'layers', diff_ids: digests }
  const config = Buffer.from(JSON.stringify({ architecture: '', os: '', config: {}, rootfs }))
  const stated = isJsonObject(before.config) ? before.config.mediaType : undefined
  return {
    schemaVersion: 2,
    mediaType: OCI_MANIFEST,
    ...before,
    config: await pushBlob(target, config, typeof stated === 'string' ? stated : OCI_CONFIG),
    layers,
  }
}

/**
 * Calls the referrers API as a verifier would. The `OCI-Subject` header of the push is not enough,
 * because some registries send it without having the API.
 */
async function listsReferrers(target: PushTarget, digest: string): Promise<boolean> {
  const { status, headers } = await send(target, {
    method: 'GET',
    path: `referrers/${digest}`,
    headers: { accept: OCI_INDEX },
    staysOnOrigin: true,
  })
  return status === 200 && getMediaType(headers.get('content-type')) === OCI_INDEX
}
