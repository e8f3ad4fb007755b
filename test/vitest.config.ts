import { SHARED_PROCESS, suiteConfig } from './runner/config.ts'
import { SUITES } from './runner/suites.ts'

export default suiteConfig('test', {
  exclude: SUITES.map((folder) => `test/${folder}/**`),
  ...SHARED_PROCESS,
  testTimeout: 30_000,
})
