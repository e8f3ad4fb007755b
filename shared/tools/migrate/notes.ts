import { textAt } from '#shared/json/fields.ts'
import type { SourceObject } from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath, type Path, type Shape } from '#shared/policy/document/shape.ts'

/**
 * `note`: a difference to know of. `closed`: a part has no counterpart, so the policy denies more.
 * `omitted`: nothing was written for a part, so nothing enforces it.
 */
export type NoteLevel = 'note' | 'closed' | 'omitted'

/** A diagnostic about a location in the input. */
export interface MigrationNote {
  level: NoteLevel
  file: string
  line: number
  column: number
  path: string
  message: string
  /** The name of the Flux variable because of which the part is omitted. */
  variable?: string
}

/** A place in an input document. Notes about it go to the list that it was made with. */
export class Origin {
  readonly file: string
  readonly object: SourceObject
  readonly notes: MigrationNote[]
  readonly #path: Path

  constructor(file: string, object: SourceObject, notes: MigrationNote[] = [], path: Path = []) {
    this.file = file
    this.object = object
    this.notes = notes
    this.#path = path
  }

  at(...steps: Path): Origin {
    return new Origin(this.file, this.object, this.notes, [...this.#path, ...steps])
  }

  /** Returns the location of a path from the root of the object. */
  root(...steps: Path): Origin {
    return new Origin(this.file, this.object, this.notes, steps)
  }

  /** Returns the same location with a separate copy of the notes so far. */
  fork(): Origin {
    return new Origin(this.file, this.object, [...this.notes], this.#path)
  }

  /** True if the other location is this one, or lies within it. */
  contains(other: Origin): boolean {
    return other.object === this.object && this.#path.every((step, at) => other.#path[at] === step)
  }

  get place(): Omit<MigrationNote, 'level' | 'message'> {
    const path = [...this.object.path, ...this.#path]
    return { file: this.file, ...this.object.document.place(path, 'key'), path: formatPath(path) }
  }

  report(level: NoteLevel, message: string): undefined {
    this.notes.push({ level, ...this.place, message })
    return undefined
  }

  /** Parses a value. An unknown field could be a restriction, so it omits the whole part. */
  read<T>(shape: Shape<T>, value: unknown): T | undefined {
    const errors = new Diagnostics()
    const read = shape(value, [], errors)
    for (const { path, message } of errors.found) this.at(...path).report('omitted', message)
    return errors.count === 0 ? read : undefined
  }
}

/** True for an object from a cluster. Only the API server sets these fields. */
export function isExported({ object }: Origin): boolean {
  return ['uid', 'resourceVersion'].some((field) => textAt(object.value, 'metadata', field))
}

/** Formats a scalar. Lists and maps give '': `String` throws on maps without a prototype. */
export function toText(value: unknown): string {
  return typeof value === 'object' ? '' : String(value)
}
