import { expect, test } from 'vitest'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { PEM, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { CONFIG, type SavedFiles, saved } from './saved-project.ts'

const NEW = `exceptions: { clusterWide: [shop] }\n${CONFIG}`
const starter = (name: string) =>
  renderPolicy({ publicKey: PEM, action: 'Deny' }).replace('signed-images', name)
const checking = (resource: string, name: string, expression = 'true') =>
  JSON.stringify(
    policyDocument(
      {
        matchConstraints: { resourceRules: [{ ...POD_RULE, resources: [resource] }] },
        validations: [{ expression }],
      },
      name,
    ),
  )
const exception = (more: object = {}) =>
  JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'old', namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'a' }],
      images: ['registry.test/old:1'],
      ...more,
    },
  })

/** Three signers, who share their webhooks. */
const SIGNERS = {
  'countersign.yaml': NEW,
  ...Object.fromEntries(['a', 'b', 'c'].map((name) => [`policies/${name}.yaml`, starter(name)])),
  'policies/old.json': exception(),
}
/** One policy closes the gap that the other leaves. */
const PAIR = {
  'countersign.yaml': NEW,
  'policies/pods.json': checking('pods', 'pods'),
  'policies/debug.json': checking('pods/ephemeralcontainers', 'debug'),
}

async function lint(files: SavedFiles, paths = '') {
  const { out } = await (await saved(files)).run(`lint ${paths}--config @/countersign.yaml`)
  return out.split('\n').filter((line) => /: (error|warning): /.test(line))
}

// biome-ignore format: one row per line
test.each<[string, SavedFiles, SavedFiles]>([
  ["an exception's date", SIGNERS, { 'policies/old.json': exception({ expiresAt: 'soon' }) }],
  ['a key of the config', SIGNERS, { 'countersign.yaml': `${NEW}pin: everything\n` }],
  ["a cluster's list of policies", SIGNERS, { 'countersign.yaml': `${NEW}    policies: [a, b, c, d]\n` }],
  ['the YAML of a policy that has an exception', SIGNERS, { 'policies/a.yaml': `${starter('a')}kind: again\n` }],
  ['the kind of a policy that has an exception', SIGNERS, { 'policies/a.yaml': starter('a').replace('ImageValidatingPolicy', 'ImageValidatingPolcy') }],
  ['a policy that another relies on', PAIR, { 'policies/debug.json': checking('pods/ephemeralcontainers', 'debug', 'tru') }],
])('a mistake in %s gives one error, and no advice beside it', async (_, sound, mistake) => {
  const before = await lint(sound)
  const added = (await lint({ ...sound, ...mistake })).filter((line) => !before.includes(line))
  expect(added).toEqual([expect.stringContaining(': error: ')])
})

test('policies that are named on the command line are counted under their config', async () => {
  expect(await lint(SIGNERS, '@/policies ')).toEqual(await lint(SIGNERS))
})
