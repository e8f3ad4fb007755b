import { describe } from 'vitest'
import { testPlainConfig } from './plain-config-setup.ts'

describe('with a config that has retired keys', () =>
  testPlainConfig({ defaults: '0.7', staleWebhooks: 'deny', trialUntilDeny: false }))
