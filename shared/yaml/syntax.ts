/** What is wrong with a text, and where. No message quotes a value, which may be a Secret. */
export interface TextError {
  message: string
  offset: number
  kind?: 'template' | undefined
}

/** Ends the reading of a document. */
export class YamlError extends Error implements TextError {
  readonly offset: number
  readonly kind: TextError['kind']

  constructor(offset: number, message: string, kind?: TextError['kind']) {
    super(message)
    this.offset = offset
    this.kind = kind
  }
}

export function fail(offset: number, message: string): never {
  throw new YamlError(offset, message)
}

/** A value as it is written, before scalars get their types and aliases are expanded. */
export type Syntax = Scalar | Alias | ListSyntax | MapSyntax

export interface Scalar {
  kind: 'scalar'
  start: number
  end: number
  /** Without quotes and escapes, and folded. */
  text: string
  /** False in quotes and in a `|` or `>` block. */
  isPlain: boolean
  tag: string | undefined
}

export interface Alias {
  kind: 'alias'
  start: number
  end: number
  target: Syntax
}

export interface ListSyntax {
  kind: 'list'
  start: number
  items: Syntax[]
}

export interface MapSyntax {
  kind: 'map'
  start: number
  entries: { key: Syntax; value: Syntax }[]
}

export function createScalar(text: string, start: number, end: number, isPlain = true): Scalar {
  return { kind: 'scalar', start, end, text, isPlain, tag: undefined }
}

/** What `!!` stands for. */
export const STANDARD_TAG = 'tag:yaml.org,2002:'
