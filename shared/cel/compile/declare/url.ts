import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const URL_TYPE = 'kubernetes.URL'

export const URL_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('url', overload('string_to_url', ['string'], URL_TYPE)),
  fn('isURL', overload('is_url_string', ['string'], 'bool')),
  fn('getScheme', member('url_get_scheme', [URL_TYPE], 'string')),
  fn('getHost', member('url_get_host', [URL_TYPE], 'string')),
  fn('getHostname', member('url_get_hostname', [URL_TYPE], 'string')),
  fn('getPort', member('url_get_port', [URL_TYPE], 'string')),
  fn('getEscapedPath', member('url_get_escaped_path', [URL_TYPE], 'string')),
  fn('getQuery', member('url_get_query', [URL_TYPE], 'map(string, list(string))')),
]
