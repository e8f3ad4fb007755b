import type { PolicyText } from './policies.ts'

export const NO_HOST_NETWORK: PolicyText = {
  name: 'no-host-network',
  isValidating: true,
  spec: { validations: [{ expression: '!object.spec.?hostNetwork.orValue(false)' }] },
}
