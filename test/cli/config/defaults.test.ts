import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import {
  hashAccess,
  hashAdmissionSettings,
  hashFormerVerdictSettings,
  hashSettings,
  hashVerdictSettings,
} from '#shared/deployment/settings-hash.ts'
import { minimal } from './parse-setup.ts'

const NEW = { staleWebhooks: 'evaluate', trialUntilDeny: true, deployCheck: 'stop' }
const OLD = { staleWebhooks: 'deny', trialUntilDeny: false, deployCheck: 'warn' }

// biome-ignore format: one row per line
test.each([
  ['a config without the line has none of the keys', {}, {}],
  ['"0.7" sets three keys, and not pin', { defaults: '0.7' }, NEW],
  ['"0.8" sets the same keys', { defaults: '0.8' }, NEW],
  ['"0.9" sets the same keys', { defaults: '0.9' }, NEW],
  ['"0.10" sets the same keys', { defaults: '0.10' }, NEW],
  ['a key that the config names wins', { defaults: '0.7', ...OLD }, { ...OLD, trialUntilDeny: undefined }],
  ['the other keys are still set', { defaults: '0.7', deployCheck: 'warn' }, { ...NEW, deployCheck: 'warn' }],
])('%s', (_, keys, expected) => {
  const { staleWebhooks, deployCheck, clusters } = parseConfig({ ...minimal, ...keys })
  const { trialUntilDeny, pin } = clusters[0]!
  expect({ staleWebhooks, trialUntilDeny, deployCheck, pin }).toEqual(expected)
})

test.each([
  ['0.11', '"0.11" is newer than this program, which knows the defaults up to "0.10": upgrade'],
  ['1.0', '"1.0" is newer than this program'],
  [0.7, 'expected a version in quotes, such as "0.10"'],
  ['0.6', 'expected "0.7" or "0.8" or "0.9" or "0.10"'],
  ['0.7.0', 'expected "0.7" or "0.8" or "0.9" or "0.10"'],
  ['latest', 'expected "0.7" or "0.8" or "0.9" or "0.10"'],
  [null, 'expected "0.7" or "0.8" or "0.9" or "0.10"'],
])('the value %j is refused', (defaults, message) => {
  expect(() => parseConfig({ ...minimal, defaults })).toThrow(`defaults: ${message}`)
})

// The line also makes mutate drop supplied digests, so the functions need a deployment. The verified
// list stays valid.
test.each([
  [hashAccess, false],
  [hashVerdictSettings, false],
  [hashFormerVerdictSettings, false],
  [hashSettings, true],
  [hashAdmissionSettings, true],
])('replacing the three keys by the line changes %o: %s', (hash, isChanged) => {
  const [withKeys, withLine] = [NEW, { defaults: '0.7' }].map((keys) => {
    const config = parseConfig({ ...minimal, ...keys })
    return hash(config, config.clusters[0]!, nodeHash)
  })
  expect(withLine !== withKeys).toBe(isChanged)
})

// No refresh under the old rule for attestations may be confirmed under the new one.
test.each([hashVerdictSettings, hashSettings, hashAdmissionSettings])(
  'going from "0.8" to "0.9" changes %o',
  (hash) => {
    const [before, after] = ['0.8', '0.9'].map((defaults) => {
      const config = parseConfig({ ...minimal, defaults })
      return hash(config, config.clusters[0]!, nodeHash)
    })
    expect(after).not.toBe(before)
  },
)

// Mutate has to be deployed for it, and the verified list stays valid.
test.each([
  [hashVerdictSettings, false],
  [hashSettings, true],
  [hashAdmissionSettings, true],
])('going from "0.9" to "0.10" changes %o: %s', (hash, isChanged) => {
  const [before, after] = ['0.9', '0.10'].map((defaults) => {
    const config = parseConfig({ ...minimal, defaults })
    return hash(config, config.clusters[0]!, nodeHash)
  })
  expect(after !== before).toBe(isChanged)
})
