import { describe, expect, test } from 'vitest'
import { getImages } from '#shared/policy/images.ts'
import { createView } from '#shared/policy/request-view.ts'
import { pod, review } from '../review.ts'
import { DIGEST, prepared, run, TAGS } from './setup.ts'

describe('imagesOf', () => {
  async function images(spec: object, ...found: string[]) {
    return getImages(await prepared(spec), createView(review({ object: pod(...found) })))
  }
  const refs = (...matchImageReferences: object[]) => ({ matchImageReferences })

  test.each<{ name: string; spec: object; found: string[]; all: string[] }>([
    { name: 'no references: every image', spec: {}, found: ['a:1', 'b:1'], all: ['a:1', 'b:1'] },
    {
      name: 'a glob',
      spec: refs({ glob: 'a.test/*' }),
      found: ['a.test/x/yy:1', 'b.test/xx:1'],
      all: ['a.test/x/yy:1'],
    },
    {
      name: 'a glob on the reference as written',
      spec: refs({ glob: 'nginx:1' }),
      found: ['nginx:1'],
      all: ['nginx:1'],
    },
    {
      name: 'a glob on the normal form',
      spec: refs({ glob: 'docker.io/*' }),
      found: ['nginx', 'a.test/xx'],
      all: ['nginx'],
    },
    {
      name: 'a glob on the full name',
      spec: refs({ glob: 'index.docker.io/library/nginx:latest' }),
      found: ['nginx'],
      all: ['nginx'],
    },
    {
      name: 'an expression',
      spec: refs({ expression: 'parseImageReference(ref).registry() == "a.test"' }),
      found: ['a.test/xx', 'b.test/xx'],
      all: ['a.test/xx'],
    },
    {
      name: 'one of several',
      spec: refs({ glob: 'a.test/*' }, { glob: 'b.test/*' }),
      found: ['a.test/xx', 'b.test/xx', 'c.test/xx'],
      all: ['a.test/xx', 'b.test/xx'],
    },
    {
      name: 'a match beside an error',
      spec: refs({ expression: 'parseImageReference(ref).tag() == "x"' }, { glob: '*' }),
      found: ['A B'],
      all: ['A B'],
    },
    { name: 'every image once', spec: {}, found: ['a:1', 'a:1'], all: ['a:1'] },
    {
      name: 'a text that is no reference',
      spec: refs({ glob: '*' }),
      found: ['A B'],
      all: ['A B'],
    },
  ])('$name', async ({ spec, found, all }) => {
    expect(await images(spec, ...found)).toMatchObject({ status: 'ok', all })
  })

  test('keeps every extractor, with the matched images only', async () => {
    const spec = {
      ...refs({ glob: 'a.test/*' }),
      images: [{ name: 'more', expression: '["a.test/zz", "b.test/zz"]' }],
    }
    expect(await images(spec, 'a.test/xx', 'b.test/xx')).toEqual({
      status: 'ok',
      map: {
        containers: ['a.test/xx'],
        initContainers: [],
        ephemeralContainers: [],
        more: ['a.test/zz'],
        imageVolumes: [],
      },
      all: ['a.test/xx', 'a.test/zz'],
    })
  })

  test('an extractor of the policy takes the place of one of the same name', async () => {
    const spec = { images: [{ name: 'containers', expression: '["mine"]' }] }
    expect(await images(spec, 'a:1')).toMatchObject({ status: 'ok', all: ['mine'] })
  })

  test.each<{ name: string; spec: object; message: RegExp; fault?: object }>([
    {
      name: 'a reference that cannot be matched',
      spec: refs({ expression: 'parseImageReference(ref).tag() == "x"' }),
      message: /^failed to match image A B: image reference "A B": /,
    },
    {
      name: 'an extractor that fails',
      spec: { images: [{ name: 'x', expression: 'object.nothing' }] },
      message: /^failed to evaluate images\.x: no such key: nothing$/,
      fault: { kind: 'missing-key' },
    },
    {
      name: 'an extractor that is no list',
      spec: { images: [{ name: 'x', expression: 'object.metadata.name' }] },
      message: /^images\.x is not a list of strings$/,
    },
    {
      name: 'an extractor with something else in it',
      spec: { images: [{ name: 'x', expression: '[object.spec]' }] },
      message: /^images\.x is not a list of strings$/,
    },
  ])('$name is an error', async ({ spec, message, fault }) => {
    expect(await images(spec, 'A B')).toEqual({
      status: 'error',
      fault,
      message: expect.stringMatching(message),
    })
  })

  test('an image list that cannot be read is an error of the policy', async () => {
    const object = { metadata: {}, spec: { containers: [{ name: 'a' }] } }
    const result = await run({}, { object })
    expect(result).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: expect.stringContaining(
        'failed to evaluate policy: images cannot be read: /spec/containers/0/image',
      ),
    })
  })

  test('more images than one object may have are an error', async () => {
    const images = [{ name: 'x', expression: 'object.many' }]
    const object = { ...pod('a:1'), many: Array.from({ length: 1000 }, (_, i) => `i${i}`) }
    expect(await run({ images }, { object })).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: 'failed to evaluate policy: 1001 images; the limit is 1000',
    })
  })
})

describe('verifyDigest', () => {
  const ON = {
    validationConfigurations: { verifyDigest: true },
    validations: [{ expression: 'false' }],
  }

  test('the first image without a digest fails the policy before anything is looked up', async () => {
    const object = pod(`a.test/xx@${DIGEST}`, 'a.test/yy:1', 'a.test/zz:1')
    expect(await run(ON, { object })).toEqual({
      status: 'fail',
      message: 'image a.test/yy:1 does not have a digest',
      isUnpinned: true,
      auditAnnotations: {},
      images: [`a.test/xx@${DIGEST}`, 'a.test/yy:1', 'a.test/zz:1'],
      image: 'a.test/yy:1',
    })
  })

  test('what is no reference is an error', async () => {
    expect(await run(ON, { object: pod('A B') })).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: expect.stringMatching(
        /^failed to evaluate policy: failed to parse image reference A B: /,
      ),
    })
  })

  test.each([
    {
      name: 'an image of somebody else need not have one',
      spec: { matchImageReferences: [{ glob: 'b.test/*' }] },
      image: 'a.test/xx:1',
    },
    { name: 'a tag beside a digest is pinned', spec: {}, image: `a.test/xx:1@${DIGEST}` },
    { name: 'it is off', spec: TAGS, image: 'a.test/xx:1' },
  ])('$name', async ({ spec, image }) => {
    const validations = [{ expression: 'true' }]
    expect(await run({ ...ON, validations, ...spec }, { object: pod(image) })).toMatchObject({
      status: 'pass',
    })
  })
})
