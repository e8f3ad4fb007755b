import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, utf8 } from '#shared/bytes.ts'
import { isReference } from '#shared/image/reference.ts'
import { createMatchingText } from './wildcards.ts'

function computeDigest(text: string): string {
  return `sha256:${toHex(sha256(utf8(text)))}`
}

const MEDIA_TYPE = 'application/vnd.oci.image.manifest.v1+json'

/** An image without layers. It stands in every repository of the generated tests, unsigned. */
const MANIFEST = JSON.stringify({
  schemaVersion: 2,
  mediaType: MEDIA_TYPE,
  config: {
    mediaType: 'application/vnd.oci.image.config.v1+json',
    digest: computeDigest('{}'),
    size: 2,
  },
  layers: [],
})

export const SAMPLE_DIGEST = computeDigest(MANIFEST)

/** A repository that only a pattern for everything matches. */
export const UNLISTED = 'unlisted.example/other/thing'

/** Images that may fit a pattern: by digest, by tag, and by both. The caller sees which do. */
export function imagesLike(pattern: string): string[] {
  const [, name = '', tag = ':1.0', digest = ''] =
    /^(.*?)(:[^/@]*)?(@.*)?$/s.exec(pattern.replace(/^\*+(?=[:@]|$)/, UNLISTED)) ?? []
  const repository = createMatchingText(
    name.replace(/^\*+\//, 'registry.example/').replace(/\/$/, '/*'),
  )
  const repositories = repository.includes('/') ? [repository] : [`${repository}/app`, repository]
  const pin = /^@sha256:[0-9a-f]{64}$/.test(digest) ? digest : `@${SAMPLE_DIGEST}`
  const version = createMatchingText(tag)
  return repositories
    .flatMap((each) => [`${each}${pin}`, `${each}${version}`, `${each}${version}${pin}`])
    .filter(isReference)
}

/** The files of an OCI layout that has the sample image under these tags. */
export function layoutFiles(tags: readonly string[]): Record<string, string> {
  const descriptor = { mediaType: MEDIA_TYPE, digest: SAMPLE_DIGEST, size: MANIFEST.length }
  const tagged = tags.map((tag) => ({
    ...descriptor,
    annotations: { 'org.opencontainers.image.ref.name': tag },
  }))
  const index = { schemaVersion: 2, manifests: tagged.length > 0 ? tagged : [descriptor] }
  return {
    'oci-layout': '{"imageLayoutVersion":"1.0.0"}\n',
    'index.json': `${JSON.stringify(index)}\n`,
    [`blobs/${SAMPLE_DIGEST.replace(':', '/')}`]: MANIFEST,
  }
}
