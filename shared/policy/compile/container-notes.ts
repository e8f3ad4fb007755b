import { ruleMismatch } from '../../admission/rule.ts'
import { listVerifiedContainers } from '../analysis/image-volumes.ts'
import { denies } from '../decide.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { compileGlob } from '../glob.ts'
import { type CompiledPolicy, isImagePolicy } from '../types.ts'
import { DEBUG } from './debug-rule.ts'
import { matchesPodSpecs } from './notes.ts'

/**
 * Warns of a denying policy that verifies containers, but not the init or debug containers that it
 * matches as well. There is no warning if another policy in `all` verifies them.
 */
export function addContainerNotes(
  policy: CompiledPolicy,
  all: readonly CompiledPolicy[],
  path: Path,
  notes: Diagnostics,
): void {
  if (!isImagePolicy(policy) || policy.autogen || !denies(policy)) return
  const own = listVerifiedContainers(policy)
  if (!own.includes('containers')) return
  const isVerified = (list: string) =>
    own.includes(list) ||
    all.some((each) => listVerifiedContainers(each).includes(list) && mayVerifyFor(each, policy))
  const missing = [
    matchesPodSpecs(policy) && { list: 'initContainers', noun: 'init' },
    policy.matchConstraints.resourceRules.some((rule) => !ruleMismatch(rule, DEBUG)) && {
      list: 'ephemeralContainers',
      noun: 'debug',
    },
  ].flatMap((each) => (each && !isVerified(each.list) ? each : []))
  if (missing.length === 0) return
  const lists = missing.map(({ list }) => `images.${list}`)
  const nouns = missing.map(({ noun }) => noun).join(' or ')
  const effect = policy.required
    ? `even a signed ${nouns} container is denied`
    : `an unsigned ${nouns} container is admitted`
  addNote(
    notes,
    [...path, 'validations'],
    `no validation verifies ${lists.join(' or ')}, so ${effect}: write (${['images.containers', ...lists].join(' + ')}) wherever images.containers is checked`,
  )
}

/** True for the policy itself, and for another of its scope that may match all of its images. */
function mayVerifyFor(other: CompiledPolicy, policy: CompiledPolicy): boolean {
  if (other.kind !== policy.kind || other.namespace !== policy.namespace) return false
  if (other.name === policy.name) return true
  // Without `required`, only a denial keeps an unsigned image out.
  if (!policy.required && !denies(other)) return false
  const [own, others] = [listGlobs(policy), listGlobs(other)]
  return own.every((glob) =>
    others.some((each) => each === glob || compileGlob(each).matches(glob)),
  )
}

/** Lists the policy's image globs. A CEL expression counts as `*`, since it may match any image. */
function listGlobs({ matchImageReferences: references }: CompiledPolicy): string[] {
  return references.length === 0
    ? ['*']
    : references.map((each) => ('glob' in each ? each.glob : '*'))
}
