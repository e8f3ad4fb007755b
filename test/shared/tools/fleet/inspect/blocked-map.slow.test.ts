import { expect, test } from 'vitest'
import { warnOfBlockedMap } from '#shared/tools/fleet/inspect/blocked-map.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { covering } from '#test/shared/tools/webhook/verified-list/filter-setup.ts'
import { subjectOf } from '#test/shared/tools/webhook/verified-list/setup.ts'

const policy = (name: string, spec: object = {}, host = name) =>
  covering([`${host}.test/*`], spec, name)

const SLOW = { failurePolicy: 'Ignore', webhookConfiguration: { timeoutSeconds: 30 } }
const APART = { webhookConfiguration: { timeoutSeconds: 10 } }
const AUDIT = { validationActions: ['Audit'] }
const LENIENT = { validationConfigurations: { verifyDigest: false, required: false } }
const READS_POD = { validations: [{ expression: 'has(object.metadata.labels)' }] }

const p = policy('p')

// biome-ignore format: one row per line
test.each<[string, object[], RegExp | undefined, object?]>([
  ['works for a policy that denies', [p], undefined],
  ['works beside a slow trial', [p, policy('q', { ...SLOW, ...AUDIT })], undefined],
  ['works beside a policy that does without it', [p, policy('q', LENIENT)], undefined],
  ['is not needed while nothing denies', [policy('p', { ...SLOW, ...AUDIT })], undefined],
  ['is not needed while only a ValidatingPolicy denies', [policy('p', AUDIT), policyDocument({ name: 'q', isValidating: true })], undefined],
  ['is not needed in audit mode', [p, policy('q', SLOW)], undefined, { mode: 'audit' }],
  ['is not asked for without the key', [p, policy('q', SLOW)], undefined, { replacements: {} }],
  ['is not blocked by a policy of another cluster', [p, policy('q', SLOW)], undefined, { policies: ['p'] }],
  ['has no time beside a slow policy that denies and fails open', [p, policy('q', SLOW)], /for policy p, because .* no time/],
  ['has no time for six twins', [...'abcdef'].map((name) => policy(name, APART)), /the policies a, b, c, d, e and 1 more, because .* no time/],
  ['is of no use if no policy denies bare tags', [policy('p', LENIENT)], /for policy p, because .* verifyDigest/],
  ['is of no use if no policy can use the list', [policy('p', READS_POD)], /because policy p reads /],
  ['is of no use if such a policy denies all the same images', [p, policy('q', { ...READS_POD, ...APART }, 'p')], /for policy q, because policy q reads /],
  ['works if that policy has other images', [p, policy('q', { ...READS_POD, ...APART })], undefined],
  ['names the outages in which a policy that fails open denies', [policy('p', { ...LENIENT, failurePolicy: 'Ignore' })], /an outage of a registry or a key service/],
  ['is blocked by such a policy in the same webhook', [p, policy('q', { ...READS_POD, validationConfigurations: { mutateDigest: false } })], /for policy p, because another policy of the same webhook/],
  ['is blocked by a policy that admits the same bare tags', [p, policy('q', LENIENT, 'p')], /for policy p, because policy q pins .*verifyDigest: true in policy q/],
  ['works beside a trial of the same images that would fail closed', [p, policy('q', { ...AUDIT, ...APART, failurePolicy: 'Fail' }, 'p')], undefined],
])('the digest map %s', async (_, documents, said, members) => {
  const cluster = { replacements: { tags: true }, ...members }
  const warnings = await warnOfBlockedMap(await subjectOf(documents, { cluster }))
  expect(warnings.slice(0, 1)).toEqual(said ? [expect.stringMatching(said)] : [])
})
