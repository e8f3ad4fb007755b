import { availableParallelism } from 'node:os'
import { suiteConfig } from '../runner/config.ts'

export default suiteConfig('test/compat', {
  // One test runs all the checks of a release.
  testTimeout: 600_000,
  // A release runs up to three commands at once. With too small a share of a core, the functions' own timeouts fire.
  maxConcurrency: availableParallelism() + 1,
})
