import { afterAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { createWorld } from '#test/fakes/world.ts'
import { by, createDocuments, forEvery } from '#test/functions/default-deny/setup.ts'
import { CONFIG, joinFixes, POD, saved } from './saved-project.ts'

// What has no effect on default deny, although its author expects one.

const world = await createWorld()
const { host } = world.registry
const { signer, shopWith, defaultDeny } = createDocuments(world)
const shop = signer('shop', 'release')
const team = signer('team', 'other')

afterAll(() => world.close())

const namespaced = ({ spec, ...policy } = team, more: object = {}) => ({
  ...policy,
  kind: 'NamespacedImageValidatingPolicy',
  metadata: { name: 'our-key', namespace: 'billing' },
  spec: { ...spec, ...more },
})
const selecting = (namespaceSelector: object) => ({
  matchConstraints: { ...team.spec.matchConstraints, namespaceSelector },
})
const onlyIn = (...values: string[]) =>
  selecting({ matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values }] })
const validating = (validation: object) => defaultDeny({ validations: [validation] })

function save(policies: object[]) {
  const files = [shop, ...policies].map((each, at) => [`policies/${at}.json`, JSON.stringify(each)])
  return saved({
    'countersign.yaml': CONFIG,
    'pod.yaml': POD.replace('127.0.0.1:1/web', `${host}/team/api`),
    ...Object.fromEntries(files),
  })
}

async function lint(policies: object[]) {
  const { run } = await save(policies)
  const { code, out, err } = await run('lint --strict --config @/countersign.yaml')
  const pattern = /never shown|does not count/
  const find = (text: string) =>
    joinFixes(text)
      .split('\n')
      .filter((line) => pattern.test(line))
  return { code, warnings: find(out), notes: find(err) }
}

const HIDDEN = validating({ expression: 'true', message: 'ask us' })

test.each<[string, object[], RegExp]>([
  [
    'a message',
    [HIDDEN],
    /spec.validations\[0\].message: this message is never shown.* set contact/,
  ],
  [
    'a messageExpression',
    [validating({ expression: 'true', messageExpression: "'ask us'" })],
    /spec.validations\[0\].messageExpression: this message is never shown/,
  ],
  [
    'a namespaced signer',
    [defaultDeny(), namespaced()],
    /billing\/our-key does not count for default deny.* denies the images of \S+\/team\/\* /,
  ],
  [
    'a namespaced signer whose images are trusted only elsewhere',
    [defaultDeny(), namespaced(), signer('team', 'other', onlyIn('lab'))],
    /does not count/,
  ],
])('%s is a warning', async (_, policies, says) => {
  const found = [expect.stringMatching(says)]
  expect(await lint(policies)).toEqual({ code: 1, warnings: found, notes: [] })
})

test('a namespaced policy that may only add a signature to known images is a note', async () => {
  const ofEveryImage = namespaced(team, { matchImageReferences: [{ glob: `${host}/*` }] })
  const { warnings, notes } = await lint([defaultDeny(), ofEveryImage])
  expect([warnings, notes]).toEqual([[], [expect.stringContaining('does not count')]])
})

test.each<[string, object[]]>([
  [
    'the message of a validation that can fail',
    [validating({ expression: 'images.containers.size() < 9', message: 'too many' })],
  ],
  ['a namespaced signer without default deny', [namespaced()]],
  ['one in a namespace that default deny leaves out', [defaultDeny(onlyIn('shop')), namespaced()]],
  [
    'one whose images a cluster-wide policy trusts there',
    [defaultDeny(), namespaced(), signer('team', 'other', onlyIn('lab', 'billing'))],
  ],
  [
    'a namespaced block list',
    [
      defaultDeny(),
      namespaced(shopWith([]), {
        ...forEvery(`${by('other')} == 0`),
        matchImageReferences: [{ glob: '*' }],
      }),
    ],
  ],
])('lint is silent about %s', async (_, policies) => {
  expect(await lint(policies)).toMatchObject({ warnings: [], notes: [] })
})

test('the advised cluster-wide policy passes lint', async () => {
  const { warnings } = await lint([defaultDeny(), namespaced()])
  const [, selector = ''] = warnings[0]!.split('namespaceSelector: ')
  const advised = signer('team', 'other', selecting(parse(selector)))
  expect(await lint([defaultDeny(), advised])).toEqual({ code: 0, warnings: [], notes: [] })
})

test.each([
  ['shop', true],
  ['our-key', false],
])('the advice for a namespaced policy named %s gives it a new name: %s', async (name, isNew) => {
  const own = { ...namespaced(), metadata: { name, namespace: 'billing' } }
  const { warnings } = await lint([defaultDeny(), own])
  expect(warnings.map((each) => each.includes(`metadata.name: billing-${name}`))).toEqual([isNew])
})

test.each([
  ['billing', true],
  ['shop', false],
])('a scan for the namespace %s names the policy: %s', async (namespace, isNamed) => {
  const { run } = await save([defaultDeny(), namespaced()])
  const { code, out } = await run(
    `scan @/pod.yaml --config @/countersign.yaml --namespace ${namespace}`,
  )
  expect([code, /billing\/our-key\s+does\s+not\s+count/.test(out)]).toEqual([1, isNamed])
})
