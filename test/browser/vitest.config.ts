import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

const SLOWEST = ['playground', 'audit', 'report']

export default suiteConfig('test/browser', startFirst('test/browser', SLOWEST))
