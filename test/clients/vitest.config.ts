import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/clients', {
  ...startFirst('test/clients', [
    'verifiers',
    'sign-sigstore',
    'sign',
    'signatures',
    'attestations',
  ]),
  testTimeout: 300_000,
  hookTimeout: 300_000,
})
