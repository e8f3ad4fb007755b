/** Declares cel-go's extensions, and the list and regex functions that Kubernetes adds to them. */

import { runtimeName } from '../../library/lists.ts'
import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

const V = 'optional_type(V)'

/** Optional values: the operators of optional syntax and the functions on optionals. */
export const OPTIONAL_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('optional.of', overload('optional_of', ['V'], V)),
  fn('optional.ofNonZeroValue', overload('optional_ofNonZeroValue', ['V'], V)),
  fn('optional.none', overload('optional_none', [], V)),
  fn('value', member('optional_value', [V], 'V')),
  fn('hasValue', member('optional_hasValue', [V], 'bool')),
  fn('or', member('optional_or_optional', [V, V], V)),
  fn('orValue', member('optional_orValue_value', [V, 'V'], 'V')),
  fn('_?._', overload('select_optional_field', ['dyn', 'string'], V)),
  fn(
    '_[?_]',
    overload('list_optindex_optional_int', ['list(V)', 'int'], V),
    overload('optional_list_optindex_optional_int', ['optional_type(list(V))', 'int'], V),
    overload('map_optindex_optional_value', ['map(K, V)', 'K'], V),
    overload('optional_map_optindex_optional_value', ['optional_type(map(K, V))', 'K'], V),
  ),
  fn(
    '_[_]',
    overload('optional_list_index_int', ['optional_type(list(V))', 'int'], V),
    overload('optional_map_index_value', ['optional_type(map(K, V))', 'K'], V),
  ),
  fn('optional.unwrap', overload('optional_unwrap', ['list(optional_type(V))'], 'list(V)')),
  fn('unwrapOpt', member('optional_unwrapOpt', ['list(optional_type(V))'], 'list(V)')),
  fn('first', member('list_first', ['list(V)'], V)),
  fn('last', member('list_last', ['list(V)'], V)),
]

/**
 * The string library at a version: 0 has the basic functions, 1 adds `format` and `strings.quote`,
 * 2 gives `join` overloads of their own, 3 adds `reverse`.
 */
export function stringFunctions(version: number): readonly FunctionDeclaration[] {
  return [
    fn('charAt', member('string_char_at_int', ['string', 'int'], 'string')),
    fn(
      'indexOf',
      member('string_index_of_string', ['string', 'string'], 'int'),
      member('string_index_of_string_int', ['string', 'string', 'int'], 'int'),
    ),
    fn(
      'lastIndexOf',
      member('string_last_index_of_string', ['string', 'string'], 'int'),
      member('string_last_index_of_string_int', ['string', 'string', 'int'], 'int'),
    ),
    fn('lowerAscii', member('string_lower_ascii', ['string'], 'string')),
    fn(
      'replace',
      member('string_replace_string_string', ['string', 'string', 'string'], 'string'),
      member('string_replace_string_string_int', ['string', 'string', 'string', 'int'], 'string'),
    ),
    fn(
      'split',
      member('string_split_string', ['string', 'string'], 'list(string)'),
      member('string_split_string_int', ['string', 'string', 'int'], 'list(string)'),
    ),
    fn(
      'substring',
      member('string_substring_int', ['string', 'int'], 'string'),
      member('string_substring_int_int', ['string', 'int', 'int'], 'string'),
    ),
    fn('trim', member('string_trim', ['string'], 'string')),
    fn('upperAscii', member('string_upper_ascii', ['string'], 'string')),
    fn(
      'join',
      member('list_join', ['list(string)'], 'string'),
      member('list_join_string', ['list(string)', 'string'], 'string'),
    ),
    ...(version < 1
      ? []
      : [
          fn('format', member('string_format', ['string', 'list(dyn)'], 'string')),
          fn('strings.quote', overload('strings_quote', ['string'], 'string')),
        ]),
    ...(version < 3 ? [] : [fn('reverse', member('string_reverse', ['string'], 'string'))]),
  ]
}

/** Types with an order. */
const COMPARABLE = [
  'int',
  'uint',
  'double',
  'bool',
  'duration',
  'timestamp',
  'string',
  'bytes',
] as const

/** cel-go's list library at version 3. */
export const LIST_EXTENSION_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('slice', member('list_slice', ['list(T)', 'int', 'int'], 'list(T)')),
  fn(
    'flatten',
    member('list_flatten', ['list(list(T))'], 'list(T)'),
    member('list_flatten_int', ['list(dyn)', 'int'], 'list(dyn)'),
  ),
  fn(
    'sort',
    ...COMPARABLE.map((type) =>
      member(`list_${runtimeName(type)}_sort`, [`list(${type})`], `list(${type})`),
    ),
  ),
  fn(
    '@sortByAssociatedKeys',
    ...COMPARABLE.map((type) =>
      member(
        `list_${runtimeName(type)}_sortByAssociatedKeys`,
        ['list(T)', `list(${type})`],
        'list(T)',
      ),
    ),
  ),
  fn('lists.range', overload('lists_range', ['int'], 'list(int)')),
  fn('reverse', member('list_reverse', ['list(T)'], 'list(T)')),
  fn('distinct', member('list_distinct', ['list(T)'], 'list(T)')),
]

const SUMMABLE = ['int', 'uint', 'double', 'duration'] as const

/** The API server's list library; `includes` is in version 1. */
export function kubernetesListFunctions(version: 0 | 1): readonly FunctionDeclaration[] {
  const each = (types: readonly string[], id: (type: string) => string, result?: string) =>
    types.map((type) => member(id(type), [`list(${type})`], result ?? type))
  return [
    fn('isSorted', ...each(COMPARABLE, (type) => `list_${type}_is_sorted_bool`, 'bool')),
    fn('sum', ...each(SUMMABLE, (type) => `list_${type}_sum_${type}`)),
    fn('max', ...each(COMPARABLE, (type) => `list_${type}_max_${type}`)),
    fn('min', ...each(COMPARABLE, (type) => `list_${type}_min_${type}`)),
    fn('indexOf', member('list_a_index_of_int', ['list(A)', 'A'], 'int')),
    fn('lastIndexOf', member('list_a_last_index_of_int', ['list(A)', 'A'], 'int')),
    ...(version < 1
      ? []
      : [fn('includes', member('list_includes_dyn_dyn', ['dyn', 'dyn'], 'bool'))]),
  ]
}

/** cel-go's set library. */
export const SET_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('sets.contains', overload('list_sets_contains_list', ['list(T)', 'list(T)'], 'bool')),
  fn('sets.equivalent', overload('list_sets_equivalent_list', ['list(T)', 'list(T)'], 'bool')),
  fn('sets.intersects', overload('list_sets_intersects_list', ['list(T)', 'list(T)'], 'bool')),
]

export const KUBERNETES_REGEX_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('find', member('string_find_string', ['string', 'string'], 'string')),
  fn(
    'findAll',
    member('string_find_all_string', ['string', 'string'], 'list(string)'),
    member('string_find_all_string_int', ['string', 'string', 'int'], 'list(string)'),
  ),
]

/** cel-go's `regex.*` extension, as opposed to the API server's `find` and `findAll`. */
export const REGEX_EXTENSION_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'regex.extract',
    overload('regex_extract_string_string', ['string', 'string'], 'optional_type(string)'),
  ),
  fn(
    'regex.extractAll',
    overload('regex_extractAll_string_string', ['string', 'string'], 'list(string)'),
  ),
  fn(
    'regex.replace',
    overload('regex_replaceAll_string_string_string', ['string', 'string', 'string'], 'string'),
    overload(
      'regex_replaceCount_string_string_string_int',
      ['string', 'string', 'string', 'int'],
      'string',
    ),
  ),
]

const NUMBERS = ['double', 'int', 'uint'] as const

function extremum(name: 'min' | 'max'): FunctionDeclaration {
  const id = `math_@${name}`
  const pairs = [
    ['double', 'double'],
    ['int', 'int'],
    ['uint', 'uint'],
    ['int', 'uint'],
    ['int', 'double'],
    ['double', 'int'],
    ['double', 'uint'],
    ['uint', 'int'],
    ['uint', 'double'],
  ] as const
  return fn(
    `math.@${name}`,
    ...NUMBERS.map((type) => overload(`${id}_${type}`, [type], type)),
    ...pairs.map(([a, b]) => overload(`${id}_${a}_${b}`, [a, b], a === b ? a : 'dyn')),
    ...NUMBERS.map((type) => overload(`${id}_list_${type}`, [`list(${type})`], type)),
  )
}

function bitwise(name: 'bitAnd' | 'bitOr' | 'bitXor'): FunctionDeclaration {
  const id = `math_@${name}`
  return fn(
    `math.@${name}`,
    overload(`${id}_int_int`, ['int', 'int'], 'int'),
    overload(`${id}_uint_uint`, ['uint', 'uint'], 'uint'),
    overload(`${id}_list_int`, ['list(int)'], 'int'),
    overload(`${id}_list_uint`, ['list(uint)'], 'uint'),
  )
}

function shift(name: 'bitShiftLeft' | 'bitShiftRight'): FunctionDeclaration {
  return fn(
    `math.${name}`,
    overload(`math_${name}_int_int`, ['int', 'int'], 'int'),
    overload(`math_${name}_uint_int`, ['uint', 'int'], 'uint'),
  )
}

/** cel-go's math library at its newest version. */
export const MATH_FUNCTIONS: readonly FunctionDeclaration[] = [
  extremum('min'),
  extremum('max'),
  ...['ceil', 'floor', 'round', 'trunc'].map((name) =>
    fn(`math.${name}`, overload(`math_${name}_double`, ['double'], 'double')),
  ),
  ...['isInf', 'isNaN', 'isFinite'].map((name) =>
    fn(`math.${name}`, overload(`math_${name}_double`, ['double'], 'bool')),
  ),
  ...['abs', 'sign'].map((name) =>
    fn(`math.${name}`, ...NUMBERS.map((type) => overload(`math_${name}_${type}`, [type], type))),
  ),
  fn('math.sqrt', ...NUMBERS.map((type) => overload(`math_sqrt_${type}`, [type], 'double'))),
  bitwise('bitAnd'),
  bitwise('bitOr'),
  bitwise('bitXor'),
  fn(
    'math.bitNot',
    overload('math_bitNot_int_int', ['int'], 'int'),
    overload('math_bitNot_uint_uint', ['uint'], 'uint'),
  ),
  shift('bitShiftLeft'),
  shift('bitShiftRight'),
]

export const ENCODER_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('base64.encode', overload('base64_encode_bytes', ['bytes'], 'string')),
  fn('base64.decode', overload('base64_decode_string', ['string'], 'bytes')),
]

/** The internal function that `transformMap` and `transformMapEntry` expand to. */
export const COMPREHENSION_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'cel.@mapInsert',
    overload('@mapInsert_map_key_value', ['map(K, V)', 'K', 'V'], 'map(K, V)'),
    overload('@mapInsert_map_map', ['map(K, V)', 'map(K, V)'], 'map(K, V)'),
  ),
]
