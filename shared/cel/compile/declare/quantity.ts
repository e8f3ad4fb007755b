import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const QUANTITY_TYPE = 'kubernetes.Quantity'

export const QUANTITY_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('quantity', overload('string_to_quantity', ['string'], QUANTITY_TYPE)),
  fn('isQuantity', overload('is_quantity_string', ['string'], 'bool')),
  fn('sign', overload('quantity_sign', [QUANTITY_TYPE], 'int')),
  fn('isGreaterThan', member('quantity_is_greater_than', [QUANTITY_TYPE, QUANTITY_TYPE], 'bool')),
  fn('isLessThan', member('quantity_is_less_than', [QUANTITY_TYPE, QUANTITY_TYPE], 'bool')),
  fn('compareTo', member('quantity_compare_to', [QUANTITY_TYPE, QUANTITY_TYPE], 'int')),
  fn('asApproximateFloat', member('quantity_get_float', [QUANTITY_TYPE], 'double')),
  fn('asInteger', member('quantity_get_int', [QUANTITY_TYPE], 'int')),
  fn('isInteger', member('quantity_is_integer', [QUANTITY_TYPE], 'bool')),
  fn(
    'add',
    member('quantity_add', [QUANTITY_TYPE, QUANTITY_TYPE], QUANTITY_TYPE),
    member('quantity_add_int', [QUANTITY_TYPE, 'int'], QUANTITY_TYPE),
  ),
  fn(
    'sub',
    member('quantity_sub', [QUANTITY_TYPE, QUANTITY_TYPE], QUANTITY_TYPE),
    member('quantity_sub_int', [QUANTITY_TYPE, 'int'], QUANTITY_TYPE),
  ),
]
