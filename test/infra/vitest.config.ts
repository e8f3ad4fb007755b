import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

const SLOWEST = [
  'cloudflare-deploy',
  'serverless-urls',
  'serverless',
  'init',
  'stack',
  'aws-parity',
  'cloudflare-project',
  'worker',
]

export default suiteConfig('test/infra', {
  ...SHARED_PROCESS,
  ...startFirst('test/infra', SLOWEST),
  setupFiles: ['test/infra/setup.ts'],
})
