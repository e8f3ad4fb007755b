import { type FunctionDeclaration, fn, member, overload } from './declaration.ts'
import { IP_TYPE } from './ip.ts'

export const CIDR_TYPE = 'net.CIDR'

export const CIDR_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('cidr', overload('string_to_cidr', ['string'], CIDR_TYPE)),
  fn('isCIDR', overload('is_cidr', ['string'], 'bool')),
  fn(
    'containsIP',
    member('cidr_contains_ip_string', [CIDR_TYPE, 'string'], 'bool'),
    member('cidr_contains_ip_ip', [CIDR_TYPE, IP_TYPE], 'bool'),
  ),
  fn(
    'containsCIDR',
    member('cidr_contains_cidr_string', [CIDR_TYPE, 'string'], 'bool'),
    member('cidr_contains_cidr', [CIDR_TYPE, CIDR_TYPE], 'bool'),
  ),
  fn('ip', member('cidr_ip', [CIDR_TYPE], IP_TYPE)),
  fn('prefixLength', member('cidr_prefix_length', [CIDR_TYPE], 'int')),
  fn('masked', member('cidr_masked', [CIDR_TYPE], CIDR_TYPE)),
  fn('string', overload('cidr_to_string', [CIDR_TYPE], 'string')),
]

/** In cel-go's network extension, and in Kubernetes from 1.38. */
export const CIDR_MASK_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('isMask', member('cidr_is_mask', [CIDR_TYPE], 'bool')),
]
