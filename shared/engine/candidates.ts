import { spellings } from '../image/spelling.ts'
import { MAX_REFERENCE_CHARS } from '../limits/review.ts'
import { getImages } from '../policy/images.ts'
import type { IndexedPolicy, PolicyGroup } from '../policy/policy-index.ts'
import type { PreparedPolicy, SkippedPolicies } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'

/**
 * The members of a group that may match an image of the request's object or old object. Undefined stands for all of them:
 * the images cannot be read, or the proof does not cover the object.
 */
export type FindCandidates = (view: RequestView) => ReadonlySet<IndexedPolicy> | undefined

/** `any` is one of the group's policies, which all find the same images in an object. */
export function createCandidateFinder(group: PolicyGroup, any: PreparedPolicy): FindCandidates {
  const matchingAll = { ...any, references: [] }
  const byRepository = new Map<string, IndexedPolicy[]>()
  const lengths = new Set<number>()
  for (const member of group.members)
    for (const repository of member.repositories) {
      const others = byRepository.get(repository)
      if (others === undefined) byRepository.set(repository, [member])
      else others.push(member)
      lengths.add(repository.length)
    }
  return (view) => {
    const lists = [view, view.update?.unchanged ?? view].map((each) => getImages(matchingAll, each))
    if (group.needsContainers && !hasContainers(view)) return undefined
    if (!lists.every((each) => each.status === 'ok')) return undefined
    const images = new Set(lists.flatMap(({ all }) => all))
    // Such a text matches every policy, so that none is evaded.
    if ([...images].some(({ length }) => length > MAX_REFERENCE_CHARS)) return undefined
    const found = new Set<IndexedPolicy>()
    for (const text of [...images].flatMap(spellings))
      for (const length of lengths)
        for (const member of byRepository.get(text.slice(0, length)) ?? []) found.add(member)
    return found
  }
}

function hasContainers({ extraction }: RequestView): boolean {
  return extraction.status === 'ok' && 'containers' in extraction.found.map
}

/** A group's policies in one call. */
interface Split {
  candidates: IndexedPolicy[]
  /** Absent if there are none. */
  skipped: (SkippedPolicies & { first: IndexedPolicy }) | undefined
}

/** Divides the members for which `isOwn` holds. Those with a `needed` name are candidates too. */
export function splitGroup(
  { members }: PolicyGroup,
  found: ReadonlySet<IndexedPolicy> | undefined,
  isOwn: (member: IndexedPolicy) => boolean,
  needed: ReadonlySet<string> | undefined,
): Split {
  if (found === undefined) return { candidates: members.filter(isOwn), skipped: undefined }
  const named = needed ? members.filter(({ name }) => needed.has(name)) : []
  const candidates = new Set([...found, ...named])
  const isSkipped = (member: IndexedPolicy) => !candidates.has(member) && isOwn(member)
  const first = members.find(isSkipped)
  return {
    candidates: [...candidates].filter(isOwn),
    skipped: first && {
      first,
      has: (name) => members.some((each) => each.name === name && isSkipped(each)),
      load: () => members.filter(isSkipped).map((each) => each.load()),
    },
  }
}
