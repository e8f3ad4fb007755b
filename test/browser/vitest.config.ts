import { suiteConfig } from '../runner/config.ts'

export default suiteConfig('test/browser', { globalSetup: ['test/package/pack.mjs'] })
