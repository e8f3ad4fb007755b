import { suiteConfig } from '../runner/config.ts'

// One test runs all the checks of a part.
export default suiteConfig('test/compat', { testTimeout: 600_000 })
