import { suiteConfig } from '../runner/config.ts'

// Each file begins by installing the package.
export default suiteConfig('test/package', { hookTimeout: 600_000 })
