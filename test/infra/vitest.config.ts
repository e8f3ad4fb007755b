import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

const SLOWEST = ['cloudflare-deploy', 'serverless-urls', 'init', 'aws-parity', 'cloudflare-project']

export default suiteConfig('test/infra', startFirst('test/infra', SLOWEST))
