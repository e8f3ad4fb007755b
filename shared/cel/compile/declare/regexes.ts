import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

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
