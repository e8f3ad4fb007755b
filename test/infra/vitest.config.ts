import { suiteConfig } from '../runner/config.ts'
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

export default suiteConfig('test/infra', startFirst('test/infra', SLOWEST))
