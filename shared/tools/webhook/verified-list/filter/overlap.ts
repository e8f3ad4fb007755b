import { DOCKER_HUB, spellings } from '../../../../image/spelling.ts'
import { compileGlob, type Glob, getFixedStart } from '../../../../policy/glob.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { listSimpleGlobs } from './patterns.ts'

// Two globs overlap unless their fixed starts prove that no repository matches both. To compare
// those, each repository has one key for all of its spellings: its host without a port, its path, and
// a colon. On Docker Hub, the host is docker.io, and the path lacks `library/`.

const HUB = 'docker.io/'
const LIBRARY = 'library/'

/** The key of each repository that a glob can match, in any spelling, begins with one of these. */
export type Starts = readonly string[]

export function listGlobStarts(glob: string): Starts {
  const starts = (listSimpleGlobs(glob) ?? [glob]).map(getFixedStart)
  return [...new Set(starts.flatMap((start) => [toHostStart(start), ...toHubStarts(start)]))]
}

/** Reads the text as beginning with a registry. */
function toHostStart(text: string): string {
  const host = text.replace(/[/:@].*/s, '').toLowerCase()
  if (!/[/:@]/.test(text)) return DOCKER_HUB.some((each) => each.startsWith(host)) ? '' : host
  const path = text.replace(/^[^/]*\/?/, '')
  return DOCKER_HUB.includes(host) ? toHubStart(path) : `${host}/${toPathStart(path)}`
}

/** Reads the text as a path on Docker Hub. It is one even with a dot: `docker.io/r.io/web` is `r.io/web` too. */
function toHubStarts(text: string): string[] {
  return /[:@].*\//s.test(text) ? [] : [toHubStart(text)]
}

function toHubStart(path: string): string {
  const short = path.replace(/^(library\/)+/, '')
  return HUB + (LIBRARY.startsWith(short) ? '' : toPathStart(short))
}

function toPathStart(path: string): string {
  return path.replace(/[:@].*/s, ':')
}

/** False only if no repository can have a key with a start of each. */
export function mayOverlap(one: Starts, other: Starts): boolean {
  return one.some((a) => other.some((b) => a.startsWith(b) || b.startsWith(a)))
}

interface Coverage {
  starts: Starts
  /** Undefined if the policy may match any image. */
  globs: readonly Glob[] | undefined
}

const coverages = new WeakMap<CompiledPolicy, Coverage>()

function getCoverage(policy: CompiledPolicy): Coverage {
  const known = coverages.get(policy)
  if (known) return known
  const references = policy.matchImageReferences
  const globs = references.flatMap((each) => ('glob' in each ? each.glob : []))
  const coverage =
    globs.length === 0 || globs.length < references.length
      ? { starts: [''], globs: undefined }
      : { starts: globs.flatMap(listGlobStarts), globs: globs.map(compileGlob) }
  coverages.set(policy, coverage)
  return coverage
}

export function listPolicyStarts(policy: CompiledPolicy): Starts {
  return getCoverage(policy).starts
}

/** Returns the test whether a policy's `matchImageReferences` may match one of these images. */
export function mayCoverAny(images: readonly string[]): (policy: CompiledPolicy) => boolean {
  const texts = images.flatMap((image) => spellings(image))
  const matches = (glob: Glob) => texts.some((text) => glob.matches(text))
  return (policy) => getCoverage(policy).globs?.some(matches) ?? true
}
