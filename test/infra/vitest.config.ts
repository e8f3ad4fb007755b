import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/infra', startFirst('test/infra', ['serverless-urls', 'init']))
