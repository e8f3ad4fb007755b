import { type FunctionDeclaration, fn, overload } from './declaration.ts'

/** The internal function that `transformMap` and `transformMapEntry` expand to. */
export const COMPREHENSION_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'cel.@mapInsert',
    overload('@mapInsert_map_key_value', ['map(K, V)', 'K', 'V'], 'map(K, V)'),
    overload('@mapInsert_map_map', ['map(K, V)', 'map(K, V)'], 'map(K, V)'),
  ),
]
