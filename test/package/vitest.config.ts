import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/package', {
  globalSetup: ['test/package/pack.mjs'],
  ...startFirst('test/package', ['install', 'install-from-git', 'pre-commit', 'release']),
  // Each file begins by installing the package.
  hookTimeout: 600_000,
})
