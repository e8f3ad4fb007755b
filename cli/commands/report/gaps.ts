import { isRecord } from '#shared/json.ts'

type Fields = Record<string, unknown>

/** Loki does not say that it has left lines out. These are its default limit and its highest one. */
const LOKI_LIMITS: readonly unknown[] = [100, 5000]

/** The services that answer in pages. `hasNext` is undefined for what is no page of that service. */
const PAGES: readonly { hasNext(answer: Fields): boolean | undefined; gap: string }[] = [
  {
    hasNext: ({ events, NextToken, nextToken }) =>
      Array.isArray(events) ? typeof (NextToken ?? nextToken) === 'string' : undefined,
    gap: 'the log ends with a NextToken, so pages are missing; leave out --max-items, --limit and --no-paginate',
  },
  {
    hasNext: ({ MillisBehindLatest: ms }) => (typeof ms === 'number' ? ms > 0 : undefined),
    gap: 'the log ends behind its Kinesis stream, so pages are missing; append them to this file',
  },
  {
    // Google leaves out what is empty, so a page may lack entries, and the last one may be `{}`.
    hasNext(answer) {
      if (answer.nextPageToken) return true
      return Array.isArray(answer.entries) || Object.keys(answer).length === 0 ? false : undefined
    },
    gap: 'the log ends with a nextPageToken, so pages are missing; append them to this file, or use gcloud logging read',
  },
  {
    hasNext({ data }) {
      const { resultType, stats } = toFields(data)
      const lines = toFields(toFields(stats).summary).totalEntriesReturned
      return resultType === 'streams' ? LOKI_LIMITS.includes(lines) : undefined
    },
    gap: 'Loki returned as many lines as its limit allows, so pages may be missing; append them to this file, or use logcli query --limit 0',
  },
]

/** Finds the signs by which a log service says that one file has only a part of the log. */
export class Gaps {
  readonly #found = new Set<string>()
  /** The rows of Logs Insights. Each query has one answer. */
  readonly #rows = { returned: 0, matched: 0 }
  /** The hits of the current search of Elasticsearch. Each of its pages has the number of all. */
  #hits = { returned: 0, matched: 0 }

  /** Takes an outermost object, such as a page. */
  addAnswer(answer: Fields): void {
    for (const { hasNext, gap } of PAGES) {
      const isMissing = hasNext(answer)
      if (isMissing) this.#found.add(gap)
      else if (isMissing === false) this.#found.delete(gap)
    }
    const { results, status, hits } = answer
    if (Array.isArray(results) && typeof status === 'string' && status !== 'Complete')
      this.#found.add('the query of Logs Insights is not Complete; wait for it, or run it again')
    if (isRecord(hits)) this.#addSearch(answer, hits)
  }

  /** Takes any object of a log service, at any depth. */
  addRecord(record: Fields): void {
    if (record.field === '@message') this.#rows.returned++
    const { recordsMatched } = isRecord(record.statistics) ? record.statistics : record
    if (typeof recordsMatched === 'number') this.#rows.matched += recordsMatched
    if (record.type === 'platform.logsDropped') this.#found.add('Lambda has dropped lines')
    if (!Array.isArray(record.logs)) return
    const { type } = toFields(record.event)
    if (record.truncated === true || type === 'overload' || type === 'overload-stop')
      this.#found.add('wrangler tail has dropped lines; use Logpush')
  }

  /** Returns one sentence for each kind of gap. */
  end(): string[] {
    this.#endSearch()
    const { returned, matched } = this.#rows
    if (returned > 0 && returned < matched) {
      this.#found.add(
        `Logs Insights returned ${returned} of ${matched} matching lines; raise the query's limit or shorten its time range`,
      )
    }
    return [...this.#found]
  }

  #addSearch({ timed_out, terminated_early, _shards }: Fields, { total, hits }: Fields): void {
    if (timed_out || terminated_early || toFields(_shards).failed)
      this.#found.add('Elasticsearch ended the search early, or shards failed; search again')
    const { value = total, relation } = toFields(total)
    if (relation === 'gte')
      this.#found.add('Elasticsearch did not count all hits; search with track_total_hits=true')
    const count = Array.isArray(hits) ? hits.length : 0
    const { returned, matched } = this.#hits
    // A scroll ends with an empty page, which starts no search.
    const isNext = value !== matched || (returned >= matched && count > 0)
    if (typeof value === 'number' && isNext) {
      this.#endSearch()
      this.#hits = { returned: 0, matched: value }
    }
    this.#hits.returned += count
  }

  #endSearch(): void {
    const { returned, matched } = this.#hits
    if (returned >= matched) return
    this.#found.add(
      `Elasticsearch returned ${returned} of ${matched} hits; raise size, or put all pages of the search into one file`,
    )
  }
}

function toFields(value: unknown): Fields {
  return isRecord(value) ? value : {}
}
