import { describe, expect, test } from 'vitest'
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
const MISSING = /^spec\.validations: image volumes are not checked, .*: check images\.imageVolumes/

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
      'if it checks the lists of containers in a loop',
      verifying('["containers", "initContainers"].map(k, images[k]).flatten()'),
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
    [
      'if it reads every list, and has no extractor',
      verifying('images.map(k, images[k]).flatten()'),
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

describe('the list that the warning offers', () => {
  const volumes = [{ image: { reference: 'model:1' } }, { emptyDir: {} }, { image: {} }]
  const template = { spec: { containers: [], volumes } }
  const POD = { group: '', version: 'v1', kind: 'Pod' }
  const CRON_JOB = { group: 'batch', version: 'v1', kind: 'CronJob' }

  test.each<[string, Parameters<typeof sampleRequest>[0], string[]]>([
    ['a Pod', { kind: POD, object: template }, ['model:1']],
    [
      'a CronJob',
      { kind: CRON_JOB, object: { spec: { jobTemplate: { spec: { template } } } } },
      ['model:1'],
    ],
    ['a Pod without volumes', { kind: POD, object: { spec: { containers: [] } } }, []],
    [
      'a deleted Pod',
      { kind: POD, operation: 'DELETE', object: null, oldObject: template },
      ['model:1'],
    ],
  ])('has the image volumes of %s', async (_, request, imageVolumes) => {
    const spec = verifying('(images.containers + images.imageVolumes)')
    expect(await notesOn(spec)).toEqual([])
    const policy = await compiledPolicy(spec)
    const view = createView(sampleRequest(request))
    const found = getImages(preparePolicy(policy, await loadRuntime(policy)), view)
    expect(found).toMatchObject({ status: 'ok', map: { imageVolumes } })
  })
})
