import { suiteConfig } from '../runner/config.ts'

export default suiteConfig('test/histories')
