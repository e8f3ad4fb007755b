import { describe, expect, test } from 'vitest'
import type { Habits } from '#test/fakes/front-end.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { world } from '#test/shared/engine/attestations/setup.ts'
import {
  admitBoth,
  ERROR,
  images,
  LIST,
  lacking,
  type Scene,
  serveBlockList,
  useBlockedImages,
} from './block-lists-setup.ts'

useBlockedImages()

test.each<[string, Scene]>([
  [
    'a registry fetches it only with its image',
    { habits: { filled: 'on the first pull of an image' } },
  ],
  [
    'a cache lists no referrers',
    { habits: { referrers: "a cache's own empty list" }, mark: 'dsse' },
  ],
])('a signature is found although %s', async (_, scene) => {
  expect(await admitBoth(scene, 'pinned')).toEqual(['blocked', 'admitted'])
})

describe('a registry that answers the referrers API with a page', () => {
  const scene = { habits: { referrers: 'a page' }, mark: 'dsse' } as const

  test('shows a signature, but cannot show that there is none', async () => {
    const advice = `set registries.noReferrersApi: ["${world.registry.host}"]`
    expect(await admitBoth(scene)).toEqual(['blocked', expect.stringContaining(advice)])
  })

  test('says what the setting costs, since it hides the signatures of a registry with the API', async () => {
    const cost = 'otherwise this hides signatures, even from block lists'
    expect(await admitBoth(scene)).toEqual(['blocked', expect.stringContaining(cost)])
    expect(await admitBoth({ mark: 'dsse', isNamed: 'wrongly' })).toEqual(['admitted', 'admitted'])
  })

  test('shows both once the config names it', async () => {
    expect(await admitBoth({ ...scene, isNamed: true })).toEqual(['blocked', 'admitted'])
  })

  test('does not show by a page for the fallback tag that there is none', async () => {
    const faults = [{ on: /sha256-\w+$/, answer: 'a page with 404' }] as const
    expect(await admitBoth({ ...scene, isNamed: true, faults })).toEqual([ERROR, ERROR])
  })
})

describe('a list in a private repository', () => {
  describeVariants<Habits['stranger']>(['401', '403', '404'])(
    'that gives strangers %s',
    (stranger) => {
      test.each<[Scene['login'] & string, unknown[]]>([
        ['config', ['blocked', 'admitted']],
        ["config, beside the team's pull secret", ['blocked', 'admitted']],
        ['a pull secret', ['blocked', 'admitted']],
        ["the team's pull secret", [ERROR, ERROR]],
        ['nobody', [ERROR, ERROR]],
      ])('is read with the login of %s, or admits nothing', async (login, expected) => {
        const habits = { stranger, isPublic: true }
        expect(await admitBoth({ habits, login, list: LIST })).toEqual(expected)
      })
    },
  )

  test("is read with a pull secret after a page for the config's login", async () => {
    const faults = [{ on: /\.sig$/, answer: 'a page with 404', times: 1 }] as const
    const scene = { faults, login: "config, beside the team's pull secret" } as const
    const { admit } = await serveBlockList({ ...scene, habits: { login: 'none' }, list: LIST })
    expect(await admit(images.tag.pinned)).toBe('blocked')
  })

  test("does not take a stranger's empty list of referrers", async () => {
    const empty = () => Response.json({ schemaVersion: 2, manifests: [] })
    const faults = [{ on: /referrers/, answer: empty, times: 1 }]
    const habits = { stranger: '404' } as const
    const { admit } = await serveBlockList({ faults, habits, mark: 'dsse', list: LIST })
    expect(await admit(images.dsse.pinned)).toBe('blocked')
  })

  test('does not take the 404 of a host that a redirect has brought no login to', async () => {
    const away = () => Response.redirect('http://storage.test/v2/hidden/manifests/1', 307)
    const faults = [
      { on: /hidden/, answer: lacking('NAME_UNKNOWN') },
      { on: /\.sig$|tags\/list$/, answer: away },
    ]
    const { admit } = await serveBlockList({ faults, list: LIST })
    expect(await admit(images.tag.pinned)).toContain('does not exist, or is hidden')
  })
})
