import type { Environment } from '#shared/cel/compile/environment.ts'
import { type ParseResult, parse } from '#shared/cel/compile/parse/parse.ts'

/** Parses an expression: macros are expanded, names are as written. */
export function parseOnly(source: string, environment: Environment): ParseResult {
  return parse(source, environment.macros)
}
