import type { JsonObject } from '../../../json.ts'
import type { AuditedKind, ObjectSource } from './resources.ts'

/** A source that answers several readers of a kind from one list, without keeping its objects. */
export interface SharedSource extends ObjectSource {
  /** Like `list`, but the list starts only when one of its readers calls the returned function. */
  reserve<T>(kind: AuditedKind, keep: (object: JsonObject) => T): () => Promise<T[]>
}

interface Reservation {
  keeps: ((object: JsonObject) => unknown)[]
  rows?: Promise<unknown[][]>
}

export function shareSource(source: ObjectSource): SharedSource {
  const waiting = new Map<AuditedKind, Reservation>()
  const reserve = <T>(kind: AuditedKind, keep: (object: JsonObject) => T) => {
    const reservation = waiting.get(kind) ?? { keeps: [] }
    waiting.set(kind, reservation)
    const at = reservation.keeps.push(keep) - 1
    return async () => {
      if (reservation.rows === undefined) {
        waiting.delete(kind)
        reservation.rows = source.list(kind, (item) => reservation.keeps.map((each) => each(item)))
      }
      // The cast is safe, because this column has the results of `keep`.
      return (await reservation.rows).map((row) => row[at] as T)
    }
  }
  return { ...source, reserve, list: (kind, keep) => reserve(kind, keep)() }
}
