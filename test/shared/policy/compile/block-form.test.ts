import { expect, test } from 'vitest'
import { listBlockedDigests } from '#shared/policy/block.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { printedBlock } from '#test/fakes/block.ts'

const DIGESTS = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`)
const BLOCK = printedBlock(DIGESTS, ['docker.io/library/redis', '[::1]:5000/redis'])
const { matchConstraints, matchImageReferences, validations } = BLOCK.spec

async function load(document: object) {
  const text = JSON.stringify(document)
  const { policies, errors, warnings } = await loadPolicies([{ name: 'block.yaml', text }])
  expect(errors).toEqual([])
  return [policies.flatMap(listBlockedDigests), warnings.map(({ message }) => message).join()]
}

test('the printed form is a block of its digests', async () => {
  expect(await load(BLOCK)).toEqual([DIGESTS, ''])
})

test('it is an ordinary policy without the annotation', async () => {
  expect(await load({ ...BLOCK, metadata: { name: 'block' } })).toEqual([[], ''])
})

const matching = (more: object) => ({ matchConstraints: { ...matchConstraints, ...more } })
const withGlob = (glob: string) => ({ matchImageReferences: [...matchImageReferences, { glob }] })

test.each<[string, object]>([
  ['only audits', { validationActions: ['Audit'] }],
  ['fails open', { failurePolicy: 'Ignore' }],
  ['selects namespaces', matching({ namespaceSelector: { matchLabels: { a: 'b' } } })],
  ['selects Pods', matching({ objectSelector: { matchLabels: { a: 'b' } } })],
  ['leaves out Pods', matching({ resourceRules: matchConstraints.resourceRules.slice(1) })],
  ['has another condition', { matchConditions: [{ name: 'a', expression: 'oldObject == null' }] }],
  ['matches every image', withGlob('*')],
  ['matches every digest', withGlob('*@*')],
  ['matches a whole registry', withGlob('ghcr.io/*:*')],
  ['lists other images', { images: [{ name: 'volumes', expression: '[]' }] }],
  ['requires a signer', { validationConfigurations: { required: true } }],
  ['admits tags', { validationConfigurations: { required: false, verifyDigest: false } }],
  ['denies other digests', { variables: printedBlock(DIGESTS.slice(1)).spec.variables }],
  ['has one more validation', { validations: [...validations, { expression: 'false' }] }],
])('an annotated policy that %s is no block, and gets a warning', async (_, spec) => {
  expect(await load({ ...BLOCK, spec: { ...BLOCK.spec, ...spec } })).toEqual([
    [],
    expect.stringContaining(`differs from the printed form in spec.${Object.keys(spec)}`),
  ])
})

test('the printed form is still a block without its extractor', async () => {
  expect(await load({ ...BLOCK, spec: { ...BLOCK.spec, images: [] } })).toEqual(await load(BLOCK))
})
