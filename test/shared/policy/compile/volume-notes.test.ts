import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { getImages } from '#shared/policy/images.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { compiledPolicy, load, policyDocument } from '../documents.ts'

const verifying = (list: string) => ({
  validations: [
    { expression: `${list}.all(i, verifyImageSignatures(i, [attestors.release]) > 0)` },
  ],
})
const extracting = (expression: string, name = 'volumes') => ({ images: [{ name, expression }] })
const matching = (resources: string[], apiGroups = [''], operations = ['CREATE', 'UPDATE']) => ({
  matchConstraints: { resourceRules: [{ apiGroups, apiVersions: ['v1'], operations, resources }] },
})
const beside = (expression: string) => ({
  validations: [...CONTAINERS.validations, { expression }],
})

const CONTAINERS = verifying('images.containers')
const VOLUMES = extracting(IMAGE_VOLUMES)
const MISSING = /^spec\.validations: image volumes are not checked, .* to spec\.images, and check/

async function notesOn(spec: object): Promise<string[]> {
  const { errors, warnings } = await load([policyDocument({ ...CONTAINERS, ...spec })])
  expect(errors).toEqual([])
  return warnings
    .map(({ path, message }) => `${path}: ${message}`)
    .filter((note) => note.includes('volume'))
}

describe('a policy gets one warning about image volumes', () => {
  test.each<[string, object, RegExp]>([
    ['if it checks containers alone', {}, MISSING],
    [
      'if it checks every list and has no extractor',
      verifying('images.map(k, images[k]).flatten()'),
      MISSING,
    ],
    [
      'if it reads containers from the object',
      verifying('object.spec.containers.map(c, c.image)'),
      MISSING,
    ],
    ['if it is about Deployments alone', matching(['deployments'], ['apps']), MISSING],
    ['if it is about everything', matching(['*/*'], ['*'], ['*']), MISSING],
    [
      'if an extractor only has the name',
      { ...extracting('[object.spec.x]'), ...verifying('(images.containers + images.volumes)') },
      MISSING,
    ],
    [
      'if it reads other volumes',
      beside(
        'object.spec.volumes.all(v, !has(v.hostPath)) && object.spec.containers.all(c, c.image != "")',
      ),
      MISSING,
    ],
    [
      'if no validation reads the extractor',
      VOLUMES,
      /^spec\.images\[0]: no validation reads images\.volumes, so even a signed image volume is denied/,
    ],
    [
      'if only an unused variable reads it, and no signature is required',
      {
        ...extracting(IMAGE_VOLUMES, 'mounted'),
        variables: [{ name: 'unused', expression: 'images.mounted' }],
        validationConfigurations: { required: false },
      },
      /no validation reads images\.mounted, so image volumes are not checked/,
    ],
  ])('%s', async (_, spec, note) => {
    expect(await notesOn(spec)).toEqual([expect.stringMatching(note)])
  })
})

describe('a policy gets no warning about image volumes', () => {
  test.each<[string, object]>([
    [
      'if it reads their list',
      { ...VOLUMES, ...verifying('(images.containers + images["volumes"])') },
    ],
    ['if it reads every list', { ...VOLUMES, ...verifying('images.map(k, images[k]).flatten()') }],
    [
      'if it reads their list through variables',
      {
        ...VOLUMES,
        variables: [
          { name: 'mounted', expression: 'images.volumes' },
          { name: 'all', expression: 'images.containers + variables.mounted' },
        ],
        ...verifying('variables.all'),
      },
    ],
    ['if it forbids them', beside('object.spec.?volumes.orValue([]).all(v, !has(v.image))')],
    ['if it denies nothing', { validationActions: ['Audit', 'Warn'] }],
    ['if it reads no containers', { ...VOLUMES, validations: [{ expression: 'true' }] }],
    ['if it is about kubectl debug alone', matching(['pods/ephemeralcontainers'])],
    ['if it is about deletions alone', matching(['pods'], [''], ['DELETE'])],
    ['if it is about a custom resource', matching(['gadgets'], ['example.com'])],
  ])('%s', async (_, spec) => {
    expect(await notesOn(spec)).toEqual([])
  })
})

describe('the extractor that the warning offers', () => {
  const volumes = [{ image: { reference: 'model:1' } }, { emptyDir: {} }, { image: {} }]
  const template = { spec: { volumes } }

  test.each([
    ['a Pod', { spec: { volumes } }, ['model:1']],
    ['a Deployment', { spec: { template } }, ['model:1']],
    ['a CronJob', { spec: { jobTemplate: { spec: { template } } } }, ['model:1']],
    ['an object without volumes', { spec: {} }, []],
    ['an object without a spec', {}, []],
    ['a deletion', null, []],
  ])('lists the image volumes of %s', async (_, object, listed) => {
    const [note = ''] = await notesOn({})
    const images = [parse(/add (.*) to spec\.images/.exec(note)?.[1] ?? '')]
    const spec = { images, ...verifying('(images.containers + images.volumes)') }
    expect(await notesOn(spec)).toEqual([])
    const policy = await compiledPolicy(spec)
    // The extractor goes by the object alone, and this kind needs no containers.
    const kind = { group: 'example.com', version: 'v1', kind: 'Gadget' }
    const resource = { group: 'example.com', version: 'v1', resource: 'gadgets' }
    const view = createView(sampleRequest({ kind, resource, requestResource: resource, object }))
    const found = getImages(await preparePolicy(policy, await loadRuntime(policy)), view)
    expect(found).toMatchObject({ status: 'ok', all: listed })
  })
})
