import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { ABSENCES, anyHabits, drawCases, type Habits } from '#test/fakes/front-end.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import {
  admitBoth,
  ERROR,
  FAULTS,
  type Fault,
  images,
  LIST,
  LOGINS,
  lacking,
  MARKS,
  type Mark,
  type Scene,
  serveBlockList,
  useBlockedImages,
} from './block-lists-setup.ts'

useBlockedImages()

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[]

describe('an image that is not on the list is admitted', () => {
  testVariants(keysOf(ABSENCES), oneIn(3))('in the words of %s', async (absence) => {
    const habits = { absence, referrers: '404' } as const
    expect(await admitBoth({ habits, list: LIST })).toEqual(['blocked', 'admitted'])
  })

  test.each<Habits['referrers']>(['null if empty', "Go's 404", 'bare 404', '400', '406', 'GHCR'])(
    'where the referrers API answers: %s',
    async (referrers) => {
      expect(await admitBoth({ habits: { referrers }, mark: 'dsse' })).toEqual([
        'blocked',
        'admitted',
      ])
    },
  )
})

test.each<[Scene['login'] & string, Habits['login'], unknown]>([
  ['config', 'bearer', 'admitted'],
  ['config', 'basic', 'admitted'],
  ['config', 'none', 'admitted'],
  ['nobody', 'none', 'admitted'],
  ['a pull secret', 'none', 'admitted'],
  ['a pull secret', 'bearer', expect.stringContaining('does not exist, or is hidden')],
  ['nobody', 'bearer', expect.stringContaining('does not exist, or is hidden')],
])('a list that is not yet created, asked by %s with login %s', async (login, scheme, expected) => {
  const faults = [{ on: /tags\/list$/, answer: lacking('NAME_UNKNOWN') }]
  const habits = { login: scheme, stranger: '404' } as const
  const { admit } = await serveBlockList({ login, habits, faults, list: 'security/new' })
  expect(await admit(images.clean.pinned)).toEqual(expected)
})

describe('a blocked image is an error, which is not remembered,', () => {
  const SIGNATURE_TAG = /\.sig$/
  const notAccepted = () => {
    const message = 'OCI manifest found, but accept header does not support OCI manifests'
    return Response.json({ errors: [{ code: 'MANIFEST_UNKNOWN', message }] }, { status: 404 })
  }
  testVariants<[string, Mark, Fault, Partial<Habits>?]>(
    [
      ...keysOf(FAULTS).map((answer): [string, Mark, Fault] => [
        `after ${answer} for its signature tag`,
        'tag',
        { on: SIGNATURE_TAG, answer },
      ]),
      ...MARKS.slice(1).map((mark): [string, Mark, Fault] => [
        `after a page for its ${mark}`,
        mark,
        { on: /referrers|\.att$/, answer: 'a page with 404' },
      ]),
      [
        'after a page for the fallback tag',
        'dsse',
        { on: /sha256-\w+$/, answer: 'a page with 404' },
        { referrers: '404' },
      ],
      ...(['a page with 404', 'a page with 503'] as const).map(
        (answer): [string, Mark, Fault, Partial<Habits>] => [
          `after an empty list of referrers, and ${answer} for the fallback tag`,
          'dsse',
          { on: /sha256-\w+$/, answer },
          { referrers: "a cache's own empty list" },
        ],
      ),
      [
        'after a redirect to a page',
        'dsse',
        { on: /referrers/, answer: 'a redirect to a login page' },
      ],
      ['if a proxy drops Accept', 'tag', { on: SIGNATURE_TAG, answer: notAccepted }],
      ['if its payload is lost', 'tag', { on: /blobs/, answer: lacking('BLOB_UNKNOWN') }],
      [
        'if a listed referrer is lost',
        'dsse',
        { on: /manifests\/sha256:/, answer: lacking('MANIFEST_UNKNOWN') },
      ],
    ],
    oneIn(3),
  )('%s', async (_, mark, fault, habits = {}) => {
    const list = mark === 'notary' ? undefined : LIST
    const { admit, fix } = await serveBlockList({ mark, list, habits, faults: [fault] })
    expect(await admit(images[mark].pinned)).toEqual(ERROR)
    fix()
    expect(await admit(images[mark].pinned)).toBe('blocked')
  })
})

describe('a signature is found', () => {
  test.each(MARKS)('as %s with another content type', async (mark) => {
    expect(await admitBoth({ mark, habits: { type: "Docker's" } })).toEqual(['blocked', 'admitted'])
  })

  describeVariants<Partial<Habits>>(
    [
      { filled: 'on the first pull of an image' },
      { referrers: "a cache's own empty list" },
      { filled: 'on the first pull of an image', referrers: "a cache's own empty list" },
      { filled: 'on the first pull of an image', referrers: 'GHCR' },
    ],
    (_, at) => at < 2,
  )('at the second look, with the habits %j,', (habits) => {
    test.each(MARKS)('as %s', async (mark) => {
      expect(await admitBoth({ mark, habits }, 'pinned')).toEqual(['blocked', 'admitted'])
    })
  })

  test('under the fallback tag, beside a list that has other referrers', async () => {
    const sbom = { ...images.clean.descriptor, artifactType: 'application/spdx+json' }
    const headers = { 'content-type': 'application/vnd.oci.image.index.v1+json' }
    const answer = () => Response.json({ schemaVersion: 2, manifests: [sbom] }, { headers })
    const scene = { habits: { referrers: '404' }, faults: [{ on: /referrers/, answer }] } as const
    expect(await admitBoth({ ...scene, mark: 'dsse' })).toEqual(['blocked', 'admitted'])
  })

  test('after one bare 404 of the referrers API', async () => {
    const faults = [{ on: /referrers/, answer: 'an empty 404', times: 1 }] as const
    const { admit } = await serveBlockList({ mark: 'dsse', faults, habits: { login: 'none' } })
    expect(await admit(images.dsse.tagged)).toBe('blocked')
  })

  testVariants<[Mark, Scene['login'] & string, Habits['login'], string | undefined]>(
    [
      ['tag', 'nobody', 'none', undefined],
      ['tag', 'nobody', 'none', LIST],
      ['dsse', 'nobody', 'none', LIST],
      ['tag', 'config', 'bearer', LIST],
      ['dsse', 'a pull secret', 'bearer', undefined],
      ['dsse', 'a pull secret', 'basic', LIST],
    ],
    oneIn(3),
  )('as %s by %s (%s, %s) without a request for evidence', async (mark, login, scheme, list) => {
    const habits = { login: scheme }
    const { admit, frontEnd } = await serveBlockList({ mark, login, list, habits })
    expect(await admit(images[mark].tagged)).toBe('blocked')
    expect(frontEnd.requests.filter((each) => /\/v2\/$|\/tags\//.test(each))).toEqual([])
  })
})

const PLACES = [
  /./,
  /\.(sig|att)$/,
  /referrers/,
  /sha256-\w+$/,
  /manifests/,
  /blobs/,
  /token/,
  /v2\/$/,
  /tags/,
]

const anyFault = fc.record({
  on: fc.constantFrom(...PLACES),
  answer: fc.constantFrom(...keysOf(FAULTS)),
  after: fc.constantFrom(0, 0, 1, 2, 3),
  times: fc.constantFrom(1, 2, Number.POSITIVE_INFINITY),
})

const anyScene = fc
  .record({
    habits: anyHabits,
    mark: fc.constantFrom(...MARKS),
    list: fc.constantFrom(undefined, LIST),
    login: fc.constantFrom(...keysOf(LOGINS)),
    isNamed: fc.boolean(),
    faults: fc.array(anyFault, { minLength: 1, maxLength: 3 }),
    name: fc.constantFrom('tagged' as const, 'pinned' as const),
  })
  .filter((scene) => !looksEmptyToAnyClient(scene))

/** The cases that docs/guides/verifying.md names under "What cannot be told". */
function looksEmptyToAnyClient({ habits, login, faults }: Required<Scene>): boolean {
  const seemsOpen = faults.some(
    ({ on, answer }) => on.test('/v2/') && /empty (200|object)/.test(`${answer}`),
  )
  const hidesFromAll = habits.stranger === '404' && (habits.ping === 'is open' || seemsOpen)
  const bare = faults
    .filter(({ on, answer }) => on.test('/referrers/') && /empty 404|Go's/.test(`${answer}`))
    .reduce((sum, { times = 0 }) => sum + times, 0)
  return (hidesFromAll && !login.startsWith('config')) || bare > 1
}

const anyWorkingScene = fc.record({
  habits: anyHabits.filter(({ digest }) => digest !== 'wrong for signature tags'),
  isNamed: fc.constant(true),
  mark: fc.constantFrom(...MARKS),
  name: fc.constantFrom('tagged' as const, 'pinned' as const),
})

testVariants(await drawCases(anyWorkingScene, 20, 10), oneIn(3))(
  'no habit of a registry changes a verdict: case %#',
  async (scene) => {
    expect(await admitBoth(scene, scene.name), fc.stringify(scene)).toEqual(['blocked', 'admitted'])
  },
)

testVariants(await drawCases(anyScene, 20, 10), oneIn(4))(
  'no fault of a registry admits a blocked image: case %#',
  async (scene) => {
    const { admit, fix, frontEnd } = await serveBlockList(scene)
    const image = images[scene.mark][scene.name]
    const about = fc.stringify(scene)
    expect(await admit(image), about).not.toBe('admitted')
    fix()
    const afterwards = await admit(image)
    expect(afterwards, about).not.toBe('admitted')
    if (scene.login !== 'nobody' && scene.login !== "the team's pull secret")
      expect(afterwards, about).toBe('blocked')
    expect(frontEnd.leaks, about).toEqual([])
  },
)
