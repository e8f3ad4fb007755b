import { DIGEST_MAP, formatMapRules } from '../../webhook/digest-map/format.ts'
import { RoleStore, type StoreOptions } from '../role-store.ts'
import type { MapContents } from './fit.ts'
import { LEFT_OUT_ANNOTATION, parseMapRole, type StoredMap } from './role.ts'

export function openMap(options: StoreOptions): RoleStore<StoredMap, MapContents> {
  return new RoleStore<StoredMap, MapContents>(options, {
    name: DIGEST_MAP,
    ifMissing: 'no workload that names a tag comes back during an outage',
    parse: parseMapRole,
    formatRules: ({ tags }) => formatMapRules(tags),
    formatAnnotations: ({ leftOut }) => ({
      [LEFT_OUT_ANNOTATION]: leftOut > 0 ? `${leftOut}` : undefined,
    }),
    hasAnnotations: (stored, { leftOut }) => leftOut === stored.leftOut,
  })
}
