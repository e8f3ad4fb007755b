import { expect, test } from 'vitest'
import { load, POD_RULE, policyDocument } from '../documents.ts'

const PODS = { matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] } }
const DEBUG_TOO = { matchConstraints: { resourceRules: [POD_RULE] } }
const BOTH = '(images.containers + images.initContainers)'
const globs = (glob: string) => ({ matchImageReferences: [{ glob }] })

function verifying(list: string, spec: object = {}, name?: string) {
  const expression = `${list}.all(i, verifyImageSignatures(i, [attestors.release]) > 0)`
  return policyDocument({ ...PODS, validations: [{ expression }], ...spec }, name)
}

async function notesOn(documents: object[]): Promise<string[]> {
  const { errors, warnings } = await load(documents)
  expect(errors).toEqual([])
  return warnings.map(({ message }) => message).filter((each) => each.includes('verifies images.'))
}

test.each<[string, object[], string]>([
  [
    'verifies only containers',
    [verifying('images.containers')],
    `even a signed init container is denied: write ${BOTH} wherever`,
  ],
  [
    'requires no verification of the others',
    [verifying('images.containers', { validationConfigurations: { required: false } })],
    'an unsigned init container is admitted',
  ],
  [
    'matches debug containers too',
    [verifying(BOTH, DEBUG_TOO)],
    'even a signed debug container is denied',
  ],
  [
    'has a neighbour that verifies other images',
    [verifying('images.containers', globs('a.io/*')), verifying(BOTH, globs('b.io/*'), 'other')],
    'signed init container',
  ],
])('a policy gets one warning if it %s', async (_, documents, says) => {
  expect(await notesOn(documents)).toEqual([expect.stringContaining(says)])
})

test.each<[string, object[]]>([
  ['follows the advice', [verifying(BOTH)]],
  ['verifies every list', [verifying('images.map(k, images[k]).flatten()', DEBUG_TOO)]],
  [
    'verifies them through a variable',
    [verifying('variables.all', { variables: [{ name: 'all', expression: BOTH }] })],
  ],
  ['denies nothing', [verifying('images.containers', { validationActions: ['Audit'] })]],
  [
    'verifies nothing',
    [policyDocument({ validations: [{ expression: 'images.containers != []' }] })],
  ],
  [
    'has a neighbour that verifies them',
    [
      verifying('images.containers', globs('a.io/shop/*')),
      verifying(BOTH, globs('a.io/*'), 'other'),
    ],
  ],
])('a policy gets none if it %s', async (_, documents) => {
  expect(await notesOn(documents)).toEqual([])
})
