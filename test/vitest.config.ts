import { SHARED_PROCESS, suiteConfig } from './runner/config.ts'
import { SLOW_FILES, SUITE_FILES } from './runner/suites.ts'

export default suiteConfig('test', {
  exclude: [...SUITE_FILES, SLOW_FILES],
  setupFiles: ['test/runner/cpu-time.ts'],
  ...SHARED_PROCESS,
})
