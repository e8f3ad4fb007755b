import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/built', {
  ...SHARED_PROCESS,
  ...startFirst('test/built', [
    'cli/demo',
    'docs',
    'cel',
    'fixtures',
    'kyverno',
    'cli/scan/process',
    'projects',
  ]),
})
