import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const FORMAT_TYPE = 'kubernetes.NamedFormat'

/** The named string formats, in the API server's spelling. */
export const FORMAT_NAMES = [
  'dns1123Label',
  'dns1123Subdomain',
  'dns1035Label',
  'qualifiedName',
  'dns1123LabelPrefix',
  'dns1123SubdomainPrefix',
  'dns1035LabelPrefix',
  'labelValue',
  'uri',
  'uuid',
  'byte',
  'date',
  'datetime',
] as const

export const NAMED_FORMAT_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('format.named', overload('format-named', ['string'], `optional_type(${FORMAT_TYPE})`)),
  fn('validate', member('format-validate', [FORMAT_TYPE, 'string'], 'optional_type(list(string))')),
  ...FORMAT_NAMES.map((name) => fn(`format.${name}`, overload(`format.${name}`, [], FORMAT_TYPE))),
]
