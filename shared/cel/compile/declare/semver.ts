import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const SEMVER_TYPE = 'kubernetes.Semver'

/** Semantic versions; version 1 takes the `normalize` argument. */
export const SEMVER_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn(
    'semver',
    overload('string_to_semver', ['string'], SEMVER_TYPE),
    overload('string_bool_to_semver', ['string', 'bool'], SEMVER_TYPE),
  ),
  fn(
    'isSemver',
    overload('is_semver_string', ['string'], 'bool'),
    overload('is_semver_string_bool', ['string', 'bool'], 'bool'),
  ),
  fn('isGreaterThan', member('semver_is_greater_than', [SEMVER_TYPE, SEMVER_TYPE], 'bool')),
  fn('isLessThan', member('semver_is_less_than', [SEMVER_TYPE, SEMVER_TYPE], 'bool')),
  fn('compareTo', member('semver_compare_to', [SEMVER_TYPE, SEMVER_TYPE], 'int')),
  fn('major', member('semver_major', [SEMVER_TYPE], 'int')),
  fn('minor', member('semver_minor', [SEMVER_TYPE], 'int')),
  fn('patch', member('semver_patch', [SEMVER_TYPE], 'int')),
]
