import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/contract', {
  ...SHARED_PROCESS,
  globalSetup: ['test/contract/runtimes/build-aws-client.mjs'],
  ...startFirst('test/contract', ['in-chain', 'app', 'policy-bundle', 'secrets']),
})
