import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'

export const IP_TYPE = 'net.IP'

export const IP_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('ip', overload('string_to_ip', ['string'], IP_TYPE)),
  fn('isIP', overload('is_ip', ['string'], 'bool')),
  fn('ip.isCanonical', overload('ip_is_canonical', ['string'], 'bool')),
  fn('family', member('ip_family', [IP_TYPE], 'int')),
  fn('isUnspecified', member('ip_is_unspecified', [IP_TYPE], 'bool')),
  fn('isLoopback', member('ip_is_loopback', [IP_TYPE], 'bool')),
  fn('isLinkLocalMulticast', member('ip_is_link_local_multicast', [IP_TYPE], 'bool')),
  fn('isLinkLocalUnicast', member('ip_is_link_local_unicast', [IP_TYPE], 'bool')),
  fn('isGlobalUnicast', member('ip_is_global_unicast', [IP_TYPE], 'bool')),
  fn('string', overload('ip_to_string', [IP_TYPE], 'string')),
]
