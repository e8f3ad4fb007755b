import { describe, expect, test } from 'vitest'
import { parseConfig, parseWholeConfig } from '#cli/config/parse.ts'
import { salvagePolicySettings } from '#cli/config/policy-settings.ts'
import { CONFIG_SCHEMA } from '#cli/config/schema/root.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import {
  hashAccess,
  hashAdmissionSettings,
  hashSettings,
  hashVerdictSettings,
} from '#shared/deployment/settings-hash.ts'
import { minimal } from './parse-setup.ts'

const WRITTEN_OUT = {
  defaults: '0.10',
  staleWebhooks: 'evaluate',
  trialUntilDeny: true,
  validatingPolicies: true,
  mutatingPolicies: true,
}

const withCluster = (cluster: object, keys: object = {}) => ({
  ...minimal,
  ...keys,
  clusters: [{ ...minimal.clusters[0], ...cluster }],
})

describe('a stored config', () => {
  test.each<[string, object]>([
    ['no retired key', {}],
    ['every retired key', WRITTEN_OUT],
    ['the oldest defaults', { defaults: '0.7' }],
    ['defaults without quotes', { defaults: 0.1 }],
    ['staleWebhooks: deny', { staleWebhooks: 'deny' }],
    ['trialUntilDeny: false', { trialUntilDeny: false }],
    ['kinds that are switched off', { validatingPolicies: false, mutatingPolicies: false }],
  ])('with %s has the same rules as any other', (_, retired) => {
    const { config, written } = parseWholeConfig({ ...minimal, ...retired })
    expect([config, written.retired]).toStrictEqual([parseConfig(minimal), retired])
  })

  test('that is invalid still gives the settings of its policies', async () => {
    const document = { ...minimal, ...WRITTEN_OUT, ignoreOtherKinds: true, endpoint: 7 }
    const settings = await salvagePolicySettings(document, '.', 0)
    expect(settings?.options).toMatchObject({ ignoreOtherKinds: true })
  })

  test('may have a retired key only at its top', () => {
    expect(() => parseConfig(withCluster({ trialUntilDeny: false }))).toThrow(
      'clusters[0].trialUntilDeny: unknown key',
    )
  })

  test.each(Object.keys(WRITTEN_OUT))('has %s marked as deprecated in an editor', (key) => {
    expect(CONFIG_SCHEMA.properties?.[key]).toMatchObject({ deprecated: true })
  })
})

describe('pin', () => {
  const LIST = { replacements: {} }

  test.each<[string, object, object, string, boolean]>([
    ['is pods by default', {}, {}, 'pods', true],
    ['is workloads with a verified list that has no digest map', LIST, {}, 'workloads', true],
    ['is workloads with tags: false', { replacements: { tags: false } }, {}, 'workloads', true],
    ['is pods with a digest map', { replacements: { tags: true } }, {}, 'pods', true],
    ['is the top-level one', {}, { pin: 'workloads' }, 'workloads', false],
    ['is the top-level one with a verified list too', LIST, { pin: 'pods' }, 'pods', false],
    ["is the cluster's own", { pin: 'pods' }, { pin: 'workloads' }, 'pods', false],
  ])('%s', (_, cluster, keys, pin, isChosen) => {
    const { config, written } = parseWholeConfig(withCluster(cluster, keys))
    expect([config.clusters[0]?.pin, written.clustersWithoutPin]).toEqual([
      pin,
      isChosen ? ['prod'] : [],
    ])
  })
})

// The literal hashes are those that 0.10.0 computes for `defaults: "0.10"`.
describe('a project of 0.10.0', () => {
  const hashProject = (hash: typeof hashSettings, keys: object) => {
    const config = parseConfig(withCluster({ replacements: { tags: true } }, keys))
    return hash(config, config.clusters[0]!, nodeHash)
  }

  test.each<[string, object]>([
    ['as init wrote it', { defaults: '0.10', pin: 'pods' }],
    ['with pinned workloads', { defaults: '0.10', pin: 'workloads' }],
    ['without pin', { defaults: '0.10' }],
    ['with every retired key', { ...WRITTEN_OUT, deployCheck: 'stop', ignoreOtherKinds: true }],
    ['once the retired keys are deleted', {}],
  ])('keeps its verified list %s', (_, keys) => {
    expect(hashProject(hashVerdictSettings, keys)).toBe('e7fb6314736a')
  })

  test.each([
    ['pods', ['bd9f8916ead2', 'a1a40025103e', 'a778ff06912f']],
    ['workloads', ['059f56713d55', '51e24fbaa28b', '594040fa63f0']],
  ])('has the settings that its deployed functions report, with pin: %s', (pin, reported) => {
    const hashes = [hashSettings, hashAdmissionSettings, hashAccess]
    expect(hashes.map((hash) => hashProject(hash, { pin }))).toEqual(reported)
  })
})
