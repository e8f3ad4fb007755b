import { expect, test } from 'vitest'
import { describeUpgrade } from '#cli/commands/deploy/upgrade-notice.ts'
import { parseWholeConfig } from '#cli/config/parse.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { load, policyDocument } from '#test/shared/policy/documents.ts'

const SAYS = {
  templates: 'Templates of workloads get no more digests in prod',
  byHand: 'A digest that was set by hand',
  trialTags: 'a block does not see their digests',
  failsOpen: 'fail open',
  signer: 'countersign.dev/signer',
  exceptions: 'An exception loads only if',
  validating: 'skips no ValidatingPolicy',
  mutating: 'skips no MutatingPolicy',
  stale: 'names a missing policy',
  sync: 'sync after this deployment',
  list: 'do not upgrade during an outage',
}

const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'
const validations = [{ expression: SIGNED }]
const DENYING = policyDocument({ validations })
const TRIAL = policyDocument({ validations, validationActions: ['Audit'] }, 'trial')
const DEFAULT_DENY = policyDocument({ attestors: [] }, 'default-deny')
const RULE = requireTeam('team', ['pods'], { spec: { validationActions: ['Deny'] } })
const ALL = [DENYING, TRIAL, DEFAULT_DENY, RULE, tracing('trace')]

const NEWEST = { defaults: '0.10', pin: 'pods' }
const cluster = (members: object) => ({ clusters: [{ ...minimal.clusters[0], ...members }] })
const LISTED = cluster({ replacements: { validHours: 24 } })
const BUNDLED = { policyBundle: { url: 'https://policies.shop.test/a', key: { file: 'a.pub' } } }

async function describeFor(members: object, documents: object[], versions: string[] | undefined) {
  const { policies, errors } = await load(documents, { kmsRegion: 'eu-west-1' })
  expect(errors).toEqual([])
  return describeUpgrade(parseWholeConfig({ ...minimal, ...members }), versions, policies)
}

// biome-ignore format: one row per line
test.each<[string, object, object[], string]>([
  ['the newest defaults and pin', NEWEST, ALL, ''],
  ['the newest defaults, with their keys written out', { ...NEWEST, staleWebhooks: 'evaluate', trialUntilDeny: true }, ALL, ''],
  ['no pin', { defaults: '0.10' }, ALL, 'templates byHand'],
  ['no pin and no image policy', { defaults: '0.10' }, [RULE], ''],
  ['pin in its cluster', { defaults: '0.10', ...cluster({ pin: 'workloads' }) }, ALL, ''],
  ['no pin and a list that keeps workloads pinned', { defaults: '0.10', ...LISTED }, ALL, ''],
  ['staleWebhooks: deny', { ...NEWEST, staleWebhooks: 'deny' }, ALL, 'stale sync'],
  ['trialUntilDeny: false', { ...NEWEST, trialUntilDeny: false }, ALL, 'trialTags failsOpen sync'],
  ['defaults 0.9', { ...NEWEST, defaults: '0.9' }, ALL, 'trialTags exceptions'],
  ['defaults 0.9 and no trial', { ...NEWEST, defaults: '0.9' }, [DENYING], 'exceptions'],
  ['defaults 0.9 and a bundle, which may have a trial', { ...NEWEST, defaults: '0.9', ...BUNDLED }, [DENYING], 'trialTags exceptions'],
  ['defaults 0.8 and a list', { ...NEWEST, defaults: '0.8', ...LISTED }, ALL, 'trialTags signer exceptions sync list'],
  ['neither key', {}, ALL, 'templates byHand trialTags failsOpen signer exceptions stale sync'],
  ['no defaults, and the keys that they set', { pin: 'workloads', staleWebhooks: 'evaluate', trialUntilDeny: true }, [TRIAL], 'trialTags exceptions sync'],
  ['ignoreOtherKinds', { ...NEWEST, ignoreOtherKinds: true }, ALL, 'validating mutating'],
  ['ignoreOtherKinds and one of its two keys', { ...NEWEST, ignoreOtherKinds: true, validatingPolicies: true }, ALL, 'mutating'],
  ['ignoreOtherKinds and only image policies', { ...NEWEST, ignoreOtherKinds: true }, [DENYING], ''],
])('an upgrade names only what changes for a config with %s', async (_, members, documents, expected) => {
  const notice = await describeFor(members, documents, ['0.10.0'])
  const said = Object.entries(SAYS).flatMap(([name, text]) => (notice?.includes(text) ? name : []))
  expect([said.join(' '), notice === undefined]).toEqual([expected, expected === ''])
})

test.each([
  [['0.10.0'], /^warning: this deployment replaces functions of 0\.10\.0, .*upgrading\.md#/s],
  [['0.11.0', '0.9.0'], /functions of 0\.9\.0/],
  [undefined, /do not say their version\. If they are from before 0\.11\.0/],
  [['0.11.0-dev'], /^$/],
  [['0.11.0', '1.0.0'], /^$/],
])('for serving functions of %j, deploy says %s', async (versions, expected) => {
  expect((await describeFor({}, [DENYING], versions)) ?? '').toMatch(expected)
})
