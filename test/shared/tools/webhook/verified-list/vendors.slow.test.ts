import { describe, expect, test } from 'vitest'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { spellings } from '#shared/image/spelling.ts'
import { listGlobStarts, mayOverlap } from '#shared/policy/analysis/glob-starts.ts'
import { compileGlob } from '#shared/policy/glob.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { explainKept } from '#shared/tools/webhook/verified-list/filter/explain.ts'
import { nameVendorRepository } from '#test/fakes/vendor-policies.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { covering, DIGEST, exempting, openFilter, toSpec } from './filter-setup.ts'
import { renderKeyedVendors, subjectOf, withCondition } from './setup.ts'

// The patterns of this many vendors do not fit into one match condition.

const EMPTY = 'default 0= 0= 0='
const TOOLS = 'registry.test/hub/tools'
const PROJECT = nameVendorRepository(6)

const DEFAULT_DENY = renderDefaultDeny('p').replace('[Audit]', '[Deny]')
const VENDORS = renderKeyedVendors(60)

const ofBoth = (images: string[]) =>
  exempting(images, {
    policyRefs: ['p', 'signed-vendor-6-project-6'].map((name) => ({
      kind: 'ImageValidatingPolicy',
      name,
    })),
  })

// biome-ignore format: one row per line
test.each<[string, object[], Record<string, boolean>]>([
  ['an exempt tag, and no other image', [exempting([`${TOOLS}:1`])], { [`${TOOLS}:1`]: true, [`${TOOLS}:2`]: false, [`${PROJECT}:1`]: false }],
  ["what a pattern exempts, but for a vendor's repository", [exempting([`${PROJECT}*`])], { [`${PROJECT}-init:1`]: true, [`${PROJECT}:1`]: false, [`${PROJECT}0:1`]: false }],
  ["a vendor's image that is exempt from both policies", [ofBoth([`${PROJECT}:1`])], { [`${PROJECT}:1`]: true, [`${PROJECT}:2`]: false }],
  ['no image of Docker Hub that a glob matches without its host', [exempting([`docker.io/${PROJECT}*`])], { [`docker.io/${PROJECT}:1`]: false, [`docker.io/${PROJECT}-init:1`]: true }],
  ['the images of a narrow pattern beside one that overlaps every vendor', [exempting(['*', `${TOOLS}:*`])], { [`${TOOLS}:1`]: true, [`${PROJECT}:1`]: false }],
])('under default deny, an entry leaves out %s', async (_, exceptions, expected) => {
  const { getName, findSkipped } = await openFilter([DEFAULT_DENY, ...VENDORS, ...exceptions])
  const images = Object.keys(expected)
  expect(images.map((image) => getName([image]) === EMPTY)).toEqual(Object.values(expected))
  const specs = images.map((image) => toSpec([image]))
  expect(await findSkipped([EMPTY], specs)).toEqual(Object.values(expected))
})

test("past the budget, a vendor's image is kept for its policy, and only another for the budget", async () => {
  const { list } = await openFilter([DEFAULT_DENY, ...VENDORS, exempting(['*'])])
  const explain = (image: string) => explainKept(list, 'default', image, 0)?.message
  expect(explain(`${PROJECT}:1`)).toMatch(/policy signed-vendor-6-project-6, which does not exempt/)
  expect(explain(`${TOOLS}:1`)).toMatch(/too long for a match condition/)
})

test('no object of a cluster grows with the vendors, apart from the URLs', async () => {
  const measure = async (policies: string[]) => {
    const cluster = {
      kubernetes: '1.37',
      replacements: { tags: true },
      webhooks: { companion: true },
    }
    const documents = [DEFAULT_DENY, ...policies, exempting([`${TOOLS}:*`])]
    const subject = await subjectOf(documents, { cluster })
    const { wanted, warnings } = await generateObjects(subject, 'token', undefined)
    expect(warnings).toEqual([])
    return JSON.stringify(wanted, (key, value) => (key === 'url' ? '' : value)).length
  }
  expect(await measure(renderKeyedVendors(120))).toBe(await measure(VENDORS))
})

describe('a sync names the budget and what is lost', () => {
  const plain = Array.from({ length: 70 }, (_, at) =>
    covering([`${nameVendorRepository(at)}:*`], {}, `q${at}`),
  )
  const inShop = withCondition("request.namespace == 'shop'")
  const LOST = /past the budget of a match condition, which is 3500 .* need default\/e may not/
  const NARROWED = /past the budget.* needs default\/e comes back .* only with images that ran/
  const UNCOVERED = /71 policies whose globs are past the budget.*like a sidecar/

  // biome-ignore format: one row per line
  test.each<[string, (object | string)[], RegExp[]]>([
    ['not for an exception that fits', [DEFAULT_DENY, ...VENDORS, exempting([`${TOOLS}:*`], inShop)], []],
    ['for a wide exception whose images a refresh lists', [DEFAULT_DENY, ...VENDORS, exempting(undefined, inShop)], [NARROWED]],
    ["for a wide exception that a vendor's policy has too", [DEFAULT_DENY, ...VENDORS, ofBoth(['*'])], [LOST]],
    ['for a wide exception of a default-deny policy that pins', [covering(['*']), ...plain, exempting(['*'])], [NARROWED]],
    ['for the images that no policy covers', [covering([`${TOOLS}:*`]), ...plain, exempting([`${TOOLS}:1`])], [UNCOVERED]],
  ])('%s', async (_, documents, expected) => {
    const { warnings } = await generateObjects(await subjectOf(documents), 'token', undefined)
    expect(warnings).toEqual(expected.map((each) => expect.stringMatching(each)))
  })

  test('and without default deny, the exceptions of one policy still count', async () => {
    const documents = [covering([`${TOOLS}:*`]), ...plain, exempting([`${TOOLS}:1`])]
    const { getName } = await openFilter(documents)
    const images = [`${TOOLS}:1`, `${TOOLS}:2`, `${PROJECT}:1`]
    expect(images.map((image) => getName([image]) === EMPTY)).toEqual([true, false, false])
  })
})

test('two globs overlap if they match spellings of one repository', () => {
  const HOSTS = [
    '',
    'docker.io/',
    'index.docker.io/',
    'r.io/',
    'R.io:443/',
    'r.io:05000/',
    'web:1/',
  ]
  const PATHS = [
    'web',
    'library/web',
    'web-init',
    'shop/web',
    'r.io/web',
    'library/shop/web',
    'lib',
  ]
  const ENDS = ['', ':1', DIGEST, `:1${DIGEST}`]
  let apart = 0
  for (const seed of listSeeds(5000)) {
    const random = new Random(seed)
    const drawName = () => random.pick(HOSTS) + random.pick(PATHS)
    const drawGlob = (name: string) => {
      const text = random.pick(spellings(name + random.pick(ENDS)))
      const start = text.slice(0, random.below(Math.min(text.length, 45) + 1))
      const glob = random.pick([text, `${start}*`, `{${start}*,a.io/b}`, `${start}{*,b}`])
      expect(compileGlob(glob).matches(text)).toBe(true)
      return glob
    }
    const name = drawName()
    const [one, same, other] = [drawGlob(name), drawGlob(name), drawGlob(drawName())]
    const overlaps = (glob: string) => mayOverlap(listGlobStarts(one), listGlobStarts(glob))
    expect(overlaps(same), `seed ${seed}: ${one} and ${same}`).toBe(true)
    if (!overlaps(other)) apart++
  }
  expect(apart).toBeGreaterThan(1000)
})
