import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/built', {
  ...SHARED_PROCESS,
  ...startFirst('test/built', ['fixtures', 'cli/demo', 'kyverno', 'docs', 'cel']),
})
