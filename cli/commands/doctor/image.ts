import type { CompiledPolicy } from '#shared/policy/types.ts'
import { type Diagnosis, skip } from './types.ts'

/** The start of a glob up to its first wildcard, if that has a whole registry host. */
const WITH_HOST = /^(?:[a-z0-9-]+(?:\.[a-z0-9-]+)+|localhost)(?::\d+)?\/[\w./:@-]*/

/**
 * An image in the first registry that the policies name, so that the functions ask no host that
 * their operator did not choose. Where the glob ends in a wildcard, the image need not exist.
 */
export function projectImage(policies: readonly CompiledPolicy[]): string | undefined {
  const start = policies
    .flatMap(({ matchImageReferences }) => matchImageReferences)
    .map((each) => ('glob' in each ? WITH_HOST.exec(each.glob)?.[0] : undefined))
    .find((found) => found !== undefined)
  return start?.replace(/(@(sha256:?)?|:)$/, '').replace(/[/._-]$/, '$&countersign-doctor')
}

/** Says that no registry or key was tried, where there was no image to ask about. */
export const NO_IMAGE: Diagnosis = skip(
  'image',
  'the test Pod had no image, since no policy names a registry: registries and keys were not tried',
  'name a signed image of yours with --image',
)
