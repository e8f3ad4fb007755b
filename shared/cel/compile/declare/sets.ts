import { type FunctionDeclaration, fn, overload } from './declaration.ts'

/** cel-go's set library. */
export const SET_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('sets.contains', overload('list_sets_contains_list', ['list(T)', 'list(T)'], 'bool')),
  fn('sets.equivalent', overload('list_sets_equivalent_list', ['list(T)', 'list(T)'], 'bool')),
  fn('sets.intersects', overload('list_sets_intersects_list', ['list(T)', 'list(T)'], 'bool')),
]
