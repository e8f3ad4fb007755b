import type { CompiledPolicy } from '../../policy/types.ts'

/** The start of a glob up to its first wildcard, if that has a whole registry host. */
const WITH_HOST = /^(?:[a-z0-9-]+(?:\.[a-z0-9-]+)+|localhost)(?::\d+)?\/[\w./:@-]*/

/**
 * Picks an image in the first registry that the policies name, so that the functions contact only
 * hosts that the operator chose. If the glob ends in a wildcard, the image need not exist.
 */
export function pickTestImage(policies: readonly CompiledPolicy[]): string | undefined {
  return listTestImages(policies)[0]
}

/** An image for each glob that names a registry. */
export function listTestImages(policies: readonly CompiledPolicy[]): string[] {
  const images = policies
    .flatMap(({ matchImageReferences }) => matchImageReferences)
    .flatMap((each) => ('glob' in each && WITH_HOST.exec(each.glob)?.[0]) || [])
    .map((start) =>
      start.replace(/(@(sha256:?)?|:)$/, '').replace(/[/._-]$/, '$&countersign-doctor'),
    )
  return [...new Set(images)]
}
