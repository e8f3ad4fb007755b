import { compareTexts } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { type Gap, type ImageReport, type Match, USE_STATES } from './report.ts'
import type { Found } from './search.ts'
import type { ClusterUses, Use } from './uses.ts'

/** Groups the hits by cluster and top owner, and chooses the exit code. */
export function toReport(
  asked: Pick<ImageReport, 'time' | 'images'>,
  listed: readonly ClusterUses[],
  { digests, derived, repositories, gaps, ...found }: Found,
): ImageReport {
  const clusters = listed.map(({ uses, gaps: _, ...cluster }) => ({
    ...cluster,
    matches: toMatches(uses, found),
  }))
  const all = [...listed.flatMap((each) => each.gaps), ...gaps]
  const unknown = groupsOf(all, ({ message }) => message)
    .map((same) => same.find(leavesIncomplete) ?? same[0])
    .sort((a, b) => Number(leavesIncomplete(b)) - Number(leavesIncomplete(a)))
  const isIncomplete =
    clusters.some(({ error }) => error !== undefined) || unknown.some(leavesIncomplete)
  // Old revisions stay long after a fix, so they would keep the search from ever confirming one.
  const isFound = clusters.some(({ matches }) => matches.some(({ state }) => state !== 'rollback'))
  const exitCode = isIncomplete ? 2 : isFound ? 1 : 0
  return { exitCode, ...asked, digests, derived, repositories, clusters, unknown }
}

const leavesIncomplete = ({ isRollbackOnly, isImported }: Gap) => !isRollbackOnly && !isImported

function toMatches(
  uses: readonly Use[],
  { hits, derivedHits }: Pick<Found, 'hits' | 'derivedHits'>,
): Match[] {
  const select = (some: Found['hits'], isDerived: boolean) =>
    uses.flatMap((use) => {
      const hit = some.get(use)
      return hit ? { ...use, ...hit, isDerived } : []
    })
  const found = [...select(hits, false), ...select(derivedHits, true)]
  const getOwner = ({ namespace, owner }: Use) => `${namespace} ${owner.kind} ${owner.name}`
  const getImage = (use: Use) => `${getOwner(use)} ${use.image}`
  const getKey = (use: Use) =>
    `${getOwner(use)} ${USE_STATES.indexOf(use.state)} ${use.image} ${use.digest}`
  const current = new Set(found.filter(({ state }) => state === 'would-start').map(getImage))
  const shown = found.filter((use) => use.state !== 'rollback' || !current.has(getImage(use)))
  return groupsOf(shown, getKey)
    .sort(([a], [b]) => compareTexts(getKey(a), getKey(b)))
    .map((same) => {
      const [{ namespace, owner, state, image, digest, isDerived }] = same
      const list = (field: 'container' | 'object') =>
        [...new Set(same.map((each) => each[field]))].sort()
      const places = { containers: list('container'), objects: list('object') }
      const how = { state, image, digest, ...(isDerived && { isDerived }) }
      return { namespace, kind: owner.kind, name: owner.name, ...how, ...places }
    })
}
