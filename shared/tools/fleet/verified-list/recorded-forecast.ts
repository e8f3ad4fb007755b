import { readFields } from '../../../admission/dry-run/report.ts'
import { toHex, utf8 } from '../../../bytes.ts'
import { objectsAt, stringsAt } from '../../../json/fields.ts'
import { canonicalJson, type JsonObject } from '../../../json.ts'
import { formatMapRules, type MappedTag } from '../../webhook/digest-map/format.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import { describeRunning } from './confirm.ts'
import { type Lists, listHashes } from './hashes.ts'
import { findFirstEnd, formatEnd, formatRules, HOUR_MS, type StoredList } from './role.ts'
import type { RefreshedCount } from './verdicts.ts'

// A refresh records in the role how many workloads would come back, and `status` shows that. Other
// writers keep the annotation while they change the rules, so the record names what it was made for.

export interface RecordedForecast extends Omit<RefreshedCount, 'lacksWebhooks'> {
  /** When the workloads were counted, RFC 3339. */
  time: string
}

/** 48 bits, since the hash only has to notice changes. Whoever can forge it can write the rules. */
const BASIS_CHARS = 12

const CAVEATS = / (isUpperBound|ignoresNativePolicies)=true/g

type Counted = Pick<StoredList, 'entries' | 'neededUntil'> & {
  count: RefreshedCount
  /** The tags of the digest map. */
  mapped: readonly MappedTag[]
}

/**
 * Returns the annotation for a count of these entries. It is the stored one if only its time would
 * change, so that the role is written no more often than its entries are renewed. A login that
 * cannot read the webhooks also keeps an equal count of one that can, or the two would take turns.
 */
export function formatForecast(
  subject: DeployedCluster,
  files: Lists,
  { entries, neededUntil, count: { lacksWebhooks, ...count }, mapped }: Counted,
  { stored, now }: { stored: string | undefined; now: number },
): string {
  const hashes = listHashes(files)
  const own = entries.filter(({ hash }) => hashes.includes(hash))
  const end = findFirstEnd(own, neededUntil)
  const figures = Object.entries({
    ...count,
    ...(end !== undefined && { until: formatEnd(end) }),
    basis: hashBasis(subject, files, formatRules(own), mapped),
  })
    .map((field) => field.join('='))
    .join(' ')
  const time = readFields(stored ?? '').get('time') ?? ''
  // Without entries nothing is renewed, and the time would never advance.
  const isRecent = own.length > 0 || now - Date.parse(time) < HOUR_MS
  const toCompared = (text: string) => (lacksWebhooks ? text.replaceAll(CAVEATS, '') : text)
  if (isRecent && stored && toCompared(stored) === toCompared(`time=${time} ${figures}`))
    return stored
  return `time=${formatEnd(now - (now % 1000))} ${figures}`
}

/**
 * Returns the role's record if it was made for these files, the present rules and these mapped tags,
 * and no entry that it relies on has expired.
 */
export function readForecast(
  subject: DeployedCluster & { now: number },
  files: Lists,
  { role, forecast = '', edited }: StoredList,
  mapped: readonly MappedTag[] = [],
): RecordedForecast | undefined {
  const fields = readFields(forecast)
  const readNumber = (key: string) => Number(/^\d+$/.exec(fields.get(key) ?? '')?.[0])
  const [workloads, comeBack] = [readNumber('workloads'), readNumber('comeBack')]
  const [time, until] = [Date.parse(fields.get('time') ?? ''), fields.get('until')]
  const isValid =
    edited === undefined &&
    comeBack <= workloads &&
    !Number.isNaN(time) &&
    (until === undefined || Date.parse(until) > subject.now) &&
    fields.get('basis') === hashBasis(subject, files, objectsAt(role, 'rules'), mapped)
  if (!isValid) return undefined
  const unpinned = readNumber('unpinned')
  const ignores = fields.has('ignoresNativePolicies')
  return {
    workloads,
    comeBack,
    time: formatEnd(time),
    ...(unpinned > 0 && { unpinned }),
    ...((ignores || fields.has('isUpperBound')) && { isUpperBound: true }),
    ...(ignores && { ignoresNativePolicies: true }),
  }
}

/** Rules under other hashes are left out, because the webhooks of these files do not read them. */
function hashBasis(
  subject: DeployedCluster,
  files: Lists,
  rules: readonly JsonObject[],
  mapped: readonly MappedTag[],
): string {
  const hashes = listHashes(files)
  const own = rules.filter((rule) => stringsAt(rule, 'resources').some((it) => hashes.includes(it)))
  const text = canonicalJson([describeRunning(subject), hashes, own, ...formatMapRules(mapped)])
  return toHex(subject.hash.sha256(utf8(text))).slice(0, BASIS_CHARS)
}
