import { isDigest } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { parseReference } from '#shared/image/reference.ts'
import { spellings, toPlainGlob } from '#shared/image/spelling.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { compileGlob } from '#shared/policy/glob.ts'
import { printable } from '#shared/text.ts'
import { badInput } from './errors.ts'

/** One value of `--image`. */
export interface ImageFilter {
  text: string
  /** The digest that the value has. It matches under any name. */
  digest?: string | undefined
  /** Absent for a bare digest and for a glob. */
  reference?: ImageReference
  /** Tests an image as a spec names it, and the digest that runs for it. Asks no registry. */
  matches(image: string, digest?: string): boolean
}

/**
 * Reads the values of `--image`: digests with or without a repository, tags and globs. Throws
 * `CommandError` for any other, since a mistyped value would find nothing and look like an all-clear.
 */
export function parseImageFilters(values: readonly string[]): ImageFilter[] {
  return [...new Set(values)].map((text) => {
    try {
      return parseFilter(text)
    } catch (thrown) {
      if (thrown instanceof AdmissionError) throw badInput(`--image: ${thrown.message}`)
      throw thrown
    }
  })
}

function parseFilter(text: string): ImageFilter {
  const refuse = (why: string) => badInput(`${printable(text)}: ${why}`)
  if (isDigest(text)) return filterByDigest(text, text)
  // Brackets at the start enclose an IPv6 address.
  if (/[*?{]|.\[/.test(text)) {
    const { matches } = compileGlob(toPlainGlob(text))
    return {
      text,
      matches: (image, digest = image.split('@')[1]) =>
        spellings(image).some(matches) ||
        (digest !== undefined &&
          [digest, ...spellings(`${image.split('@')[0]}@${digest}`)].some(matches)),
    }
  }
  if (/^(sha\d+:[^/]*|[\da-f]{12,})$/i.test(text))
    throw refuse('a digest is sha256: and 64 lower-case hexadecimal characters')
  const reference = parseReference(text)
  if (reference.digest) return { ...filterByDigest(text, reference.digest), reference }
  if (!text.endsWith(`:${reference.tag}`))
    throw refuse(`add a tag or a digest, or write '${text}:*' for all images of the repository`)
  const names = new Set(spellings(text))
  // `spellings` also gives `:latest` for an image that has only a digest.
  const hasTag = (image: string) => !image.includes('@') || /:[^/]*@/.test(image)
  return {
    text,
    reference,
    matches: (image) => hasTag(image) && spellings(image).some((each) => names.has(each)),
  }
}

function filterByDigest(text: string, digest: string): ImageFilter {
  const matches = (image: string, running?: string) =>
    running === digest || image.endsWith(`@${digest}`)
  return { text, digest, matches }
}
