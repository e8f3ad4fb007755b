import { suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'

export default suiteConfig('test/package', {
  globalSetup: ['test/package/pack.mjs'],
  ...startFirst('test/package', [
    'projects',
    'install',
    'action',
    'pre-commit',
    'install-from-git',
    'release',
  ]),
  // Each file begins by installing the package.
  hookTimeout: 600_000,
})
