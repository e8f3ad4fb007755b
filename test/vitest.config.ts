import { suiteConfig } from './runner/config.ts'
import { SUITES } from './runner/suites.ts'

export default suiteConfig('test', {
  exclude: SUITES.map((folder) => `test/${folder}/**`),
  // Files share a process, so the sources are loaded and optimized once per core and not once per file.
  isolate: false,
  unstubEnvs: true,
  unstubGlobals: true,
  restoreMocks: true,
  testTimeout: 30_000,
})
