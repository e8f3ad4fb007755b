import { AdmissionError } from '#shared/errors.ts'
import { numberText } from '#shared/numbers.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { getRunningReference } from '#shared/tools/fleet/audit/pod.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { Spans } from './spans.ts'
import type { Place, Seen, SeenImage, Sighting } from './types.ts'
import { isBreakGlass, ranUnderBreakGlass, WORST_FIRST } from './words.ts'

/** The most places in one report. Each takes about a kilobyte of memory. */
const MAX_PLACES = 200_000

/** A Pod's webhooks all answer within their longest timeout, and a run usually follows within an hour. */
const NEARBY_MS = { request: 30_000, run: 3_600_000 }

/** The times are epoch milliseconds. */
type Row = Sighting & { first: number; last: number }

/** Keeps one row for equal sightings, so that memory grows with what changed, and not with time. */
export class Sightings {
  readonly #rows = new Map<string, Row>()

  /** Throws `REQUEST_TOO_LARGE` past the limit, because a truncated report would mislead. */
  add(
    source: Sighting['source'],
    sighting: Omit<Sighting, 'source'>,
    first: number,
    last = first,
  ): void {
    const { cluster, namespace, kind, name, image, digest, pods } = sighting
    const { state, policies, exclusion, isTagMoved, user } = sighting
    const why = [source, state, policies, exclusion, isTagMoved, user]
    // Each Pod has a new name, so requests are merged within their namespace.
    const owner = !isRequest(source) && name
    const key = JSON.stringify([cluster, namespace, kind, owner, image, digest, why])
    const row = this.#rows.get(key)
    if (row !== undefined) {
      if (last > row.last && name !== row.name) row.name = name
      row.first = Math.min(row.first, first)
      row.last = Math.max(row.last, last)
      if (pods !== undefined) row.pods = Math.max(row.pods ?? 0, pods)
      return
    }
    if (this.#rows.size === MAX_PLACES) {
      const message = `more than ${numberText(MAX_PLACES)} places; narrow the report with --since, --until, --cluster or --image`
      throw new AdmissionError('REQUEST_TOO_LARGE', message)
    }
    this.#rows.set(key, {
      source,
      cluster,
      namespace,
      kind,
      name,
      pods,
      state,
      policies,
      exclusion,
      isTagMoved,
      user,
      image,
      digest,
      first,
      last,
    })
  }

  /** Joins the rows by image. Break-glass comes first, and then the worst states. */
  listImages(): SeenImage[] {
    const rows = [...this.#rows].sort(([a], [b]) => compareTexts(a, b)).map(([, row]) => row)
    const byName = grouped(rows, ({ cluster, namespace, image }) =>
      JSON.stringify([cluster, namespace, image]),
    )
    // A decision that is left out may still be the first or last sighting of its image.
    const all = grouped(rows, getRunningReference)
    return [...grouped([...byName.values()].flatMap(dropUninformative), getRunningReference)]
      .sort(([a], [b]) => compareTexts(a, b))
      .map(([reference, same]) => {
        const [worst] = same.sort(compareStates)
        const { image, digest, state } = dropInterruptions(same)[0] ?? worst
        const seen = getSeen(all.get(reference) ?? same)
        const places = same.map(toPlace).sort(putFirst(isBreakGlass))
        return { image, digest, state, ...seen, places }
      })
      .sort(compareStates)
      .sort(putFirst(ranUnderBreakGlass))
  }
}

function isRequest(source: Sighting['source']): boolean {
  return source === 'decision' || source === 'audit-log'
}

/**
 * Default deny and block lists pass an image without verifying it themselves. Such a decision is
 * left out if other rows of that namespace say more about the image at that time.
 */
function dropUninformative(rows: readonly Row[]): readonly Row[] {
  const isSilent = ({ source, state }: Row) => source === 'decision' && state === 'unchecked'
  if (!rows.some(isSilent)) return rows
  const others = new Spans(
    rows
      .filter((row) => !isSilent(row))
      .map(({ source, digest, first, last }) => {
        const marginMs = NEARBY_MS[isRequest(source) ? 'request' : 'run']
        return { key: digest, first: first - marginMs, last: last + marginMs }
      }),
  )
  const isExplained = ({ digest, first, last }: Row) =>
    [first, last].every((time) => others.covers({ key: digest, first: time, last: time }))
  return rows.filter((row) => !isSilent(row) || !isExplained(row))
}

/**
 * Leaves out that runs could not decide about a workload's image, if earlier and later ones agree on
 * it. Otherwise one outage of a registry would make every image of a month unverified.
 */
function dropInterruptions(rows: readonly Row[]): readonly Row[] {
  const isUndecided = ({ source, state }: Row) => source !== 'decision' && state === 'unknown'
  if (!rows.some(isUndecided)) return rows
  const toSpan = ({ source, cluster, namespace, kind, name, first, last }: Row, marginMs = 0) => ({
    key: JSON.stringify([source, cluster, namespace, kind, name]),
    first: first - marginMs,
    last: last + marginMs,
  })
  const spans = new Spans(rows.map((row) => toSpan(row)))
  // The margin asks for a row that starts earlier and ends later, so no row covers itself.
  return rows.filter((row) => !isUndecided(row) || !spans.covers(toSpan(row, 1)))
}

function compareStates(a: Pick<Sighting, 'state'>, b: Pick<Sighting, 'state'>): number {
  return WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state)
}

function putFirst<T>(isFirst: (item: T) => boolean): (a: T, b: T) => number {
  return (a, b) => Number(isFirst(b)) - Number(isFirst(a))
}

function toPlace(row: Row): Place {
  const { image: _image, digest: _digest, first: _first, last: _last, ...place } = row
  return { ...place, ...getSeen([row]) }
}

function getSeen(rows: readonly Row[]): Seen {
  const first = rows.reduce((time, row) => Math.min(time, row.first), Infinity)
  const last = rows.reduce((time, row) => Math.max(time, row.last), -Infinity)
  return { firstSeen: new Date(first).toISOString(), lastSeen: new Date(last).toISOString() }
}
