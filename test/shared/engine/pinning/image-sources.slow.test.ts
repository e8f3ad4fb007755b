import { describe, expect, test } from 'vitest'
import { engineFor, widget } from './image-sources-setup.ts'
import {
  model,
  moveTag,
  policy,
  signed,
  useSignedImages,
  VOLUMES,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('an image volume', () => {
  test('gets its stored digest back, wherever it now stands in the list', async () => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const moving = await world.push('shop/moving-volume', ['release'])
    const first = workload('Deployment', signed.tagged, { volumes: { data: moving.tagged } })
    const { stored } = await write(engine, first)
    await moveTag(moving)
    const volumes = (added: string, data: string) => ({ volumes: { added, data } })
    const second = workload('Deployment', signed.tagged, volumes(model.tagged, moving.tagged))
    expect(await write(engine, second, stored)).toMatchObject({
      spec: workload('Deployment', signed.pinned, volumes(model.pinned, moving.pinned)).spec,
      said: 'admitted',
    })
  })

  test('from before the webhooks keeps its tag when a container gets the same image', async () => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const volumes = { data: model.tagged }
    const old = workload('Pod', signed.pinned, { volumes })
    const { spec } = await write(engine, workload('Pod', model.tagged, { volumes }), old)
    expect(spec).toEqual(workload('Pod', model.pinned, { volumes }).spec)
  })

  test('is left alone by a policy that does not list it', async () => {
    const volumes = { data: signed.tagged }
    const sent = workload('Pod', signed.tagged, { volumes })
    const { spec } = await write(await world.engine([policy()]), sent)
    expect(spec).toEqual(workload('Pod', signed.pinned, { volumes }).spec)
  })
})

describe("an extractor's image", () => {
  test.each([
    {
      name: 'a field, and not in another with the same text',
      extractor: '[object.spec.image]',
      spec: (image: string) => ({ image, note: signed.tagged }),
    },
    {
      name: 'a list of strings, however often',
      extractor: 'object.spec.images.distinct()',
      spec: (image: string) => ({ images: [image, image] }),
    },
    {
      name: 'a map whose keys need escaping',
      extractor: 'object.spec.steps.map(key, object.spec.steps[key])',
      spec: (image: string) => ({ steps: { 'a/b~c': image } }),
    },
    {
      name: 'the items that a filter selects',
      extractor: "request.object.spec.params.filter(p, p.name == 'image').map(p, p.value)",
      spec: (value: string) => ({
        params: [
          { name: 'title', value: signed.tagged },
          { name: 'image', value },
        ],
      }),
    },
    {
      name: 'the name of an item',
      extractor: 'object.spec.images.map(each, each.name)',
      spec: (name: string) => ({ images: [{ name }] }),
    },
  ])('is pinned in $name, and applying it again changes nothing', async ({ extractor, spec }) => {
    const engine = await engineFor(extractor)
    const first = await write(engine, widget(spec(signed.tagged)))
    expect(first).toMatchObject({ spec: spec(signed.pinned), said: 'admitted' })
    world.registry.failures.add({ kind: 'down' })
    const again = await write(engine, widget(spec(signed.tagged)), first.stored)
    expect(again).toMatchObject({ stored: first.stored, said: 'admitted' })
  })
})
