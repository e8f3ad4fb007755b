import { describe, expect, test } from 'vitest'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { engineFor, widget } from './image-sources-setup.ts'
import {
  model,
  policy,
  signed,
  UNSIGNED,
  unsigned,
  useSignedImages,
  VOLUMES,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('an image volume', () => {
  test.each(['Pod', 'Deployment'] as const)('of a %s is pinned like a container', async (kind) => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const volumes = (a: string, b: string) => ({ volumes: { a, b } })
    const sent = workload(kind, signed.tagged, volumes(model.tagged, signed.tagged))
    expect(await write(engine, sent)).toMatchObject({
      spec: workload(kind, signed.pinned, volumes(model.pinned, signed.pinned)).spec,
      said: 'admitted',
      askedByValidate: 0,
    })
  })

  test.each([
    { name: 'is not signed', image: () => unsigned.tagged, says: UNSIGNED },
    {
      name: 'cannot be resolved',
      image: () => `${model.reference}:none`,
      says: 'tag not found, so Countersign could not verify image',
    },
  ])('that $name is denied', async ({ image, says }) => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const sent = workload('Pod', signed.tagged, { volumes: { a: image() } })
    expect((await write(engine, sent)).said).toContain(says)
  })
})

describe('without an extractor', () => {
  const reading = (lists: string, spec = '') =>
    policy({ spec }).replace('(images.containers)', `(${lists})`)
  const NAMING = 'images.containers + images.imageVolumes'
  const defaultDeny = (images: object[] = []) =>
    JSON.stringify(
      policyDocument({ attestors: [], images, validations: [{ expression: 'true' }] }, 'closed'),
    )
  const mount = async (policies: string[], a: string) =>
    write(await world.engine(policies), workload('Pod', signed.tagged, { volumes: { a } }))

  test.each<[string, () => string[], string]>([
    ['a policy that names imageVolumes denies', () => [reading(NAMING)], UNSIGNED],
    ['default deny denies', () => [policy(), defaultDeny()], 'Policy closed failed'],
    [
      'default deny with an empty list of that name denies',
      () => [policy(), defaultDeny([{ name: 'imageVolumes', expression: '[]' }])],
      'Policy closed failed',
    ],
    ['a policy about containers admits', () => [policy()], 'admitted'],
  ])('%s an unsigned volume', async (_, policies, says) => {
    expect((await mount(policies(), unsigned.tagged)).said).toContain(says)
  })

  test('a volume that an extractor lists too gets one digest', async () => {
    const both = reading(
      `${NAMING} + images.own`,
      `  images: [{name: own, expression: "${VOLUMES}"}]`,
    )
    expect(await mount([both, defaultDeny()], model.tagged)).toMatchObject({
      spec: workload('Pod', signed.pinned, { volumes: { a: model.pinned } }).spec,
      said: 'admitted',
    })
  })
})

describe("an extractor's image", () => {
  test.each([
    {
      name: 'is made of two fields',
      extractor: "[object.spec.repository + ':' + object.spec.tag]",
      spec: () => ({ repository: signed.reference, tag: '1.0', note: signed.tagged }),
    },
    {
      name: 'is the value of a label',
      extractor: '[object.spec.labels.image]',
      spec: () => ({ labels: { image: signed.tagged } }),
    },
  ])('that $name is left as written, and has no digest', async ({ extractor, spec }) => {
    const result = await write(await engineFor(extractor), widget(spec()))
    expect(result.spec).toEqual(spec())
    expect(result.said).toContain(`image ${signed.tagged} does not have a digest`)
  })
})
