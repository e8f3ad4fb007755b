import { SHARED_PROCESS, suiteConfig } from './runner/config.ts'
import { startFirst } from './runner/order.ts'
import { SLOW_FILES, SUITE_FILES } from './runner/suites.ts'

export default suiteConfig('test', {
  include: [SLOW_FILES],
  exclude: SUITE_FILES,
  ...SHARED_PROCESS,
  ...startFirst('test/cli/commands/deploy', ['promise.slow']),
})
