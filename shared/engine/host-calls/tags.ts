import { type AdmissionError, toAdmissionError } from '../../errors.ts'
import { pinnedDigest } from '../../image/pin.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { ResolvedImage } from '../../registry/types.ts'
import type { TaggedImage } from './rare-calls.ts'

/**
 * Whether the tag of a pinned image (`latest` if it has none) currently resolves to its digest,
 * using the policy's logins. A missing tag cannot be told from a hidden one, so both are errors.
 */
export async function isTagOf(
  { image, policy }: TaggedImage,
  resolver: { resolve(image: string, policy: CompiledPolicy): Promise<ResolvedImage> },
): Promise<boolean | AdmissionError> {
  try {
    const tagged = image.slice(0, image.indexOf('@'))
    const { descriptor } = await resolver.resolve(tagged, policy)
    return descriptor.digest === pinnedDigest(image)
  } catch (thrown) {
    return toAdmissionError(thrown, `resolving the tag of ${image}`)
  }
}
