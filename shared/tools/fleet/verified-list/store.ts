import { VERIFIED_ROLE } from '../../webhook/verified-list/names.ts'
import { RoleStore, type StoreOptions } from '../role-store.ts'
import {
  FORECAST_ANNOTATION,
  formatEnd,
  formatRules,
  type ListClock,
  NEEDED_ANNOTATION,
  parseRole,
  RUNNING_ANNOTATION,
  SIGNERS_ANNOTATION,
  type StoredList,
  UNSYNCED_ANNOTATION,
} from './role.ts'

export const THE_ROLE = `ClusterRole ${VERIFIED_ROLE}`

type ListContents = Pick<
  StoredList,
  'entries' | 'running' | 'neededUntil' | 'unsynced' | 'forecast' | 'signers'
>

export type StoreOfList = RoleStore<StoredList, ListContents>

interface ListOptions extends StoreOptions {
  /** Epoch milliseconds. */
  now: () => number
}

export function readClock({ cluster, now }: ListOptions): ListClock {
  return { validHours: cluster.replacements?.validHours ?? 0, now: now() }
}

export function openList(options: ListOptions): StoreOfList {
  return new RoleStore<StoredList, ListContents>(options, {
    name: VERIFIED_ROLE,
    parse: (role) => parseRole(role, readClock(options)),
    formatRules: ({ entries }) => formatRules(entries),
    formatAnnotations: ({ running, neededUntil, unsynced, forecast, signers }) => ({
      [RUNNING_ANNOTATION]: running,
      [NEEDED_ANNOTATION]: neededUntil === undefined ? undefined : formatEnd(neededUntil),
      [UNSYNCED_ANNOTATION]: unsynced,
      [FORECAST_ANNOTATION]: forecast,
      [SIGNERS_ANNOTATION]: signers,
    }),
    hasAnnotations: (stored, { entries, running, neededUntil, unsynced, forecast, signers }) =>
      unsynced === stored.unsynced &&
      forecast === stored.forecast &&
      signers === stored.signers &&
      ((running === stored.running && neededUntil === stored.neededUntil) || entries.length === 0),
  })
}
