import { suiteConfig } from '../runner/config.ts'

export default suiteConfig('test/node', {
  globalSetup: ['test/package/pack.mjs'],
  // Bounds for what hangs, far above what a busy machine takes.
  testTimeout: 300_000,
  hookTimeout: 900_000,
})
