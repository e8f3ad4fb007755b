import { expect, test } from 'vitest'
import type { World } from '#test/fakes/world.ts'
import { AUDIT, by, createDocuments, forEvery } from '#test/functions/default-deny/setup.ts'
import { PEM } from '#test/shared/policy/documents.ts'
import { CONFIG, saved } from './saved-project.ts'

const world = { registry: { host: 'registry.example.com' }, keys: { release: PEM } } as World
const { signer, shopWith, blockList, defaultDeny } = createDocuments(world)
const NEW = `defaults: "0.7"\n${CONFIG}`
const shop = signer('shop', 'release')
const vendor = (spec: object) => signer('vendor', 'release', spec)
const { matchConstraints } = shop.spec
const selecting = (zone: string) => ({
  matchConstraints: { ...matchConstraints, namespaceSelector: { matchLabels: { zone } } },
})
const SPLIT =
  'policy default-deny denies the images of policy vendor, even signed ones: the two cannot share a webhook, because'

async function lint(documents: { metadata: { name: string } }[], config = NEW) {
  const files = documents.map((each) => [
    `policies/${each.metadata.name}.json`,
    JSON.stringify(each),
  ])
  const project = await saved({ 'countersign.yaml': config, ...Object.fromEntries(files) })
  const { out } = await project.run('lint @')
  expect(out).toContain('no errors')
  return out.split('\n').filter((line) => line.includes('policy default-deny'))
}

test.each([
  ['signers that deny', [shop, vendor({}), defaultDeny()]],
  ['signers on trial and not, while it is on trial', [shop, vendor(AUDIT), defaultDeny(AUDIT)]],
  [
    'a block list with a webhook of its own',
    [shop, blockList('release', { failurePolicy: 'Ignore' }), defaultDeny()],
  ],
  ['a signer for other namespaces', [vendor(selecting('lab')), defaultDeny(selecting('prod'))]],
  [
    'a signer for other images',
    [
      vendor({ failurePolicy: 'Ignore' }),
      defaultDeny({ matchImageReferences: [{ glob: 'example.com/*' }] }),
    ],
  ],
])('has nothing to say about a default-deny policy beside %s', async (_, documents) => {
  expect(await lint(documents)).toEqual([])
})

test.each<[string, object, string]>([
  [
    'a timeout',
    { webhookConfiguration: { timeoutSeconds: 20 } },
    `spec.webhookConfiguration.timeoutSeconds: ${SPLIT} vendor has a timeout of its own: remove it`,
  ],
  [
    'matchPolicy: Exact',
    { matchConstraints: { ...matchConstraints, matchPolicy: 'Exact' } },
    `${SPLIT} vendor has matchPolicy: Exact`,
  ],
  [
    'no match condition',
    { matchConditions: [] },
    `spec.matchConditions: ${SPLIT} their match conditions differ: give both`,
  ],
  ['a selector', selecting('prod'), `${SPLIT} their selectors differ`],
  ['another failurePolicy', { failurePolicy: 'Ignore' }, `${SPLIT} their failure policies differ`],
  [
    'a trial',
    AUDIT,
    'because only the verifications of a policy that denies count: add Deny to the validationActions of vendor',
  ],
  [
    'validations that leave init containers to others',
    {
      matchImageReferences: [{ glob: 'registry.example.com/*' }],
      validations: [{ expression: `images.containers.all(i, ${by('project')} > 0)` }],
    },
    `${SPLIT} another policy's signer could then satisfy the required of vendor`,
  ],
  [
    'other rules',
    { matchConstraints: { resourceRules: matchConstraints.resourceRules.slice(0, 1) } },
    'workloads with the images of policy vendor would not come back in an outage',
  ],
])("names a signer's policy with %s, and says what to change", async (_, spec, text) => {
  const lines = await lint([shop, vendor(spec), defaultDeny()])
  expect(lines).toEqual([expect.stringMatching(/^@\/policies\/vendor\.json:1:1: warning: /)])
  expect(lines[0]).toContain(text)
})

test('warns during the trial of what it will deny', async () => {
  const lines = await lint([
    shop,
    vendor({ ...AUDIT, failurePolicy: 'Ignore' }),
    defaultDeny(AUDIT),
  ])
  expect(lines).toEqual([expect.stringContaining('would deny the images of policy vendor')])
})

test("warns if the config's defaults share no webhooks", async () => {
  expect(await lint([shop, defaultDeny()], CONFIG)).toEqual([
    expect.stringMatching(/warning: .* policy shop, .*: set defaults: "0\.7" in the config/),
  ])
})

test('warns of a signer that the verified list keeps apart, only where there is a list', async () => {
  const reading = shopWith([], forEvery(`${by('release')} > 0 || has(object.metadata.labels)`))
  const documents = [
    { ...reading, spec: { ...reading.spec, validationConfigurations: { required: false } } },
    vendor({}),
    defaultDeny(),
  ]
  const listing = NEW.replace(/^( *)tokens:/m, '$1replacements: {}\n$&')
  expect(await lint(documents)).toEqual([])
  expect(await lint(documents, listing)).toEqual([
    expect.stringContaining('because shop reads more than its own images'),
  ])
})
