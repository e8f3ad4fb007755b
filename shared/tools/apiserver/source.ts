import type { JsonObject } from '../../json.ts'

/** A place in a file, one-based. */
export interface InputPlace {
  file: string
  line: number
  column: number
  /** Only the file is known. The line and the column are then 1. */
  isFileOnly?: true | undefined
}

/** A Kubernetes object and, if it was read from a file, where its fields are. */
export interface InputObject {
  object: JsonObject
  /**
   * The place of a path such as `webhooks[0].name`, or of its nearest parent that exists. `offset`
   * counts characters in a string.
   */
  locate?: ((path: string, offset?: number) => InputPlace) | undefined
}

export interface InputError {
  message: string
  place?: InputPlace | undefined
}

/** An error in reading a text. Its `kind` is for the reader, and is no part of any output. */
export interface ReadError extends InputError {
  /** A `repeated` key does not keep its object from being read. */
  kind?: 'template' | 'not-an-object' | 'repeated' | undefined
}
