import { suiteConfig } from '../runner/config.ts'

// Every run of osls works in `.serverless` at the root and removes it, whatever its output folder.
export default suiteConfig('test/infra', { fileParallelism: false })
