import { AdmissionError } from '../errors.ts'
import { parseReference } from '../image/reference.ts'
import { plainHost } from '../image/spelling.ts'
import type { ImageReference } from '../image/types.ts'
import type { Glob } from './glob.ts'

export function spellsPin(glob: Glob, text: string): boolean {
  return glob.matches(text) && !glob.matches(text.replace('@', NO_PATTERN))
}

export function digestIn(text: string): string {
  return text.slice(text.indexOf('@') + 1)
}

interface Texts {
  isPinned: boolean
  /** A pattern that matches one of these exempts the image without a tag lookup. */
  direct: readonly string[]
  /** `name@digest`: the same, for patterns that contain the `@` literally. */
  pinned: readonly string[]
  /**
   * `name:tag@digest`. The requester chooses the tag, so only a pattern with the full digest avoids
   * the lookup.
   */
  both: readonly string[]
  /** A pattern that matches one of these exempts the image if the tag means the digest. */
  tagged: readonly string[]
}

/** A character that no pattern contains, so that only a wildcard matches it. */
const NO_PATTERN = '\uffff'
/** As long as a digest. */
const ANY_DIGEST = NO_PATTERN.repeat('sha256:'.length + 64)

/**
 * The spellings to match. Only those that every container runtime resolves to the same image: any
 * more would widen the exception.
 */
export function textsOf(image: string): Texts | undefined {
  const reference = parsed(image)
  if (reference === undefined) return undefined
  const { tag, digest } = reference
  const names = namesOf(reference)
  const tags = tag === undefined || tag === 'latest' ? ['', ':latest'] : [`:${tag}`]
  const withEnds = (ends: readonly string[]) =>
    names.flatMap((name) => ends.map((end) => `${name}${end}`))
  const tagged = withEnds(tags)
  if (digest === undefined) return { isPinned: false, direct: tagged, pinned: [], both: [], tagged }
  return {
    isPinned: true,
    direct: withEnds([`@${ANY_DIGEST}`]),
    pinned: withEnds([`@${digest}`]),
    both: tag === undefined ? [] : withEnds([`:${tag}@${digest}`]),
    tagged,
  }
}

function parsed(image: string): ImageReference | undefined {
  try {
    return parseReference(image)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

const DOCKER_HUB = 'index.docker.io'
const LIBRARY = 'library/'
const DEFAULT_PORT = ':443'

function namesOf({ registry, repository }: ImageReference): string[] {
  const host = plainHost(registry)
  if (host !== DOCKER_HUB) {
    const hosts = [registry, host, ...(host.includes(':') ? [] : [`${host}${DEFAULT_PORT}`])]
    return hosts.map((each) => `${each}/${repository}`)
  }
  const short = repository.startsWith(LIBRARY) ? repository.slice(LIBRARY.length) : repository
  const paths = short.includes('/') ? [repository] : [short, `${LIBRARY}${short}`]
  return ['', 'docker.io/', `${DOCKER_HUB}/`].flatMap((hub) => paths.map((path) => hub + path))
}
