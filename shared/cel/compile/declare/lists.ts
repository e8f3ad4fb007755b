import { runtimeName } from '../../library/lists.ts'
import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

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
