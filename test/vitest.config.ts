import { SHARED_PROCESS, suiteConfig } from './runner/config.ts'
import { SLOW_FILES, SUITE_FILES } from './runner/suites.ts'

export default suiteConfig('test', {
  exclude: [...SUITE_FILES, SLOW_FILES],
  setupFiles: ['test/runner/cpu-time.ts'],
  // The modules of all files stay loaded, so a heap that starts small is collected again and again while it grows.
  // Little code runs long enough to pay for V8's last compiler, so it stops at the one before.
  execArgv: ['--min-semi-space-size=32', '--initial-old-space-size=512', '--max-opt=2'],
  ...SHARED_PROCESS,
})
