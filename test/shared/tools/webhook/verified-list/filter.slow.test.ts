import { describe, expect, test } from 'vitest'
import { toPodCreation } from '#shared/admission/creation.ts'
import { isReference } from '#shared/image/reference.ts'
import { spellings } from '#shared/image/spelling.ts'
import { explainUselessGlob } from '#shared/policy/analysis/image-globs.ts'
import { compileGlob } from '#shared/policy/glob.ts'
import { getImages } from '#shared/policy/images.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { isUsual } from '#shared/tools/webhook/verified-list/filter/apply.ts'
import { explainKept } from '#shared/tools/webhook/verified-list/filter/explain.ts'
import { MAX_FILTERED_IMAGES } from '#shared/tools/webhook/verified-list/filter/fit.ts'
import {
  toCoveringPattern,
  toFullName,
} from '#shared/tools/webhook/verified-list/filter/patterns.ts'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { listSeeds } from '#test/runner/random.ts'
import { covering, DIGEST, exempting, NOW, openFilter, toSpec } from './filter-setup.ts'
import { ownedPod } from './requests.ts'
import { imagePolicy, withCondition } from './setup.ts'

const EMPTY = 'default 0= 0= 0='
const OWN = covering(['registry.example.com/shop/*'])
const ALL = covering(['*'])
const PROXY = 'vendor.example.com/mesh/proxy'
const VENDOR = ['vendor.example.com/*']

/** True if the refresh and both webhooks leave the image out. Throws if they do not agree. */
async function isLeftOut(documents: object[], image: string, cluster: object = {}) {
  const { getName, findSkipped } = await openFilter(documents, { cluster })
  const name = getName([image])
  expect(await findSkipped([name], [toSpec([image])])).toEqual([true])
  return name === EMPTY
}

describe('an entry leaves out', () => {
  test.each<[string, object[], string]>([
    ['an image of another registry', [OWN], `${PROXY}:1`],
    ['one of another folder', [OWN], `registry.example.com/mesh/proxy:1${DIGEST}`],
    ["one of Docker Hub's", [OWN], 'busybox'],
    ['one beside a glob that begins with a star', [covering(['*.ecr.example.com/*'])], PROXY],
    ['one beside alternatives', [covering(['{a,b}.example.com/shop/*'])], PROXY],
    ['one whose name begins like a repository', [covering([`${PROXY}:*`])], `${PROXY}-init:1`],
    ['one below that repository', [covering([`${PROXY}@*`])], `${PROXY}/init${DIGEST}`],
    ['one beside a glob with a tag', [covering([`${PROXY}:v1*`])], `${PROXY}-init:v1`],
    ['one beside a short name', [covering(['redis:*'])], 'redis-exporter:1'],
    ['an exempt tag', [ALL, exempting(VENDOR)], `${PROXY}:1`],
    ['an exempt digest', [ALL, exempting(VENDOR)], `${PROXY}:1${DIGEST}`],
    ['the tag that an exception names', [ALL, exempting([`${PROXY}:1`])], `${PROXY}:1`],
    ['the digest that it names', [ALL, exempting([PROXY + DIGEST])], PROXY + DIGEST],
    [
      'any digest of a repository whose tags are exempt',
      [ALL, exempting([`${PROXY}:*`, `${PROXY}@*`])],
      `${PROXY}:1${DIGEST}`,
    ],
    ['a short name of Docker Hub', [ALL, exempting(['docker.io/library/busybox:*'])], 'busybox:1'],
    ['a long one', [ALL, exempting(['istio/*'])], 'docker.io/istio/proxyv2:1'],
    ['a repository of one letter', [ALL, exempting(['r.io/*'])], 'r.io/a:1'],
  ])('%s', async (_, documents, image) => {
    expect(await isLeftOut(documents, image)).toBe(true)
  })
})

describe('an entry names', () => {
  const reading = (expression: string) =>
    covering(['a.example.com/*'], { validations: [{ expression }] })
  const byExpression = imagePolicy({ matchImageReferences: [{ expression: "ref == 'a'" }] })

  test.each<[string, object[], string]>([
    ['a covered image', [OWN], 'registry.example.com/shop/web:1'],
    ['one with its registry in capitals', [OWN], 'REGISTRY.example.com/shop/web:1'],
    ['one with the default port', [OWN], 'registry.example.com:443/shop/web:1'],
    ['one with a zero before that port', [OWN], 'registry.example.com:0443/shop/web:1'],
    [
      'one whose glob has such a zero',
      [covering(['a.example.com:05000/*'])],
      'a.example.com:5000/web',
    ],
    ['one without it', [covering(['a.example.com:443/*'])], 'a.example.com/web:1'],
    ['a short name of Docker Hub', [covering(['index.docker.io/library/nginx*'])], 'nginx'],
    ['one without its tag', [covering(['a.example.com/web:latest'])], 'a.example.com/web'],
    ['one without a tag', [covering([`${PROXY}:*`])], PROXY],
    ['one with only a digest', [covering([`${PROXY}:*`])], PROXY + DIGEST],
    ['one whose glob has any port', [covering(['a.example.com:*'])], 'a.example.com/web:1'],
    ['an invalid reference', [OWN], 'vendor.example.com/UPPER'],
    ['what another policy of the webhook covers', [OWN, covering(VENDOR, {}, 'q')], PROXY],
    [
      'what only one of two policies exempts',
      [ALL, covering(['*'], {}, 'q'), exempting(VENDOR)],
      PROXY,
    ],
    ['a digest behind an exempt tag', [ALL, exempting([`${PROXY}:*`])], `${PROXY}:1${DIGEST}`],
    ['the same, if the pattern goes on', [ALL, exempting([`${PROXY}:1@*`])], `${PROXY}:1${DIGEST}`],
    ['a host that looks like a short name', [ALL, exempting(['docker.io/*'])], PROXY],
    [
      'what only allowedValues could let in',
      [ALL, exempting(undefined, { allowedValues: ['a'] })],
      PROXY,
    ],
    [
      'every image if a policy reads the spec',
      [reading("object.spec.containers.all(c, c.image != '')")],
      PROXY,
    ],
    ['every image if an expression selects them', [byExpression], PROXY],
  ])('%s', async (_, documents, image) => {
    expect(await isLeftOut(documents, image)).toBe(false)
  })

  test('the image of an exception that the cluster does not have', async () => {
    expect(await isLeftOut([ALL, exempting(VENDOR)], PROXY, { exceptions: [] })).toBe(false)
  })
})

test.each<[string, object, boolean]>([
  ['in this namespace', withCondition("request.namespace == 'default'"), true],
  ['in several', withCondition("object.metadata.namespace in ['a', 'default']"), true],
  ['in either', withCondition("'a' == request.namespace || request.namespace == 'default'"), true],
  ['in another', withCondition("request.namespace == 'a'"), false],
  ['outside of one', withCondition("request.namespace != 'a'"), false],
  ['for a label', withCondition('has(object.metadata.labels)'), false],
  ['that ends in a second', { expiresAt: '2026-12-28T09:30:01Z' }, true],
  ['that ends within this second', { expiresAt: '2026-12-28T09:30:00.900Z' }, false],
  ['that has ended', { expiresAt: '2026-12-28T09:00:00Z' }, false],
])('an exception %s counts, or does not', async (_, spec, counts) => {
  for (const images of [VENDOR, undefined])
    expect(await isLeftOut([ALL, exempting(images, spec)], `${PROXY}:1`)).toBe(counts)
})

describe('beside a MutatingPolicy that fails open', () => {
  const open = (policy: { spec: object }) => ({
    ...policy,
    spec: { ...policy.spec, failurePolicy: 'Ignore' },
  })
  const setting = (spec: string) => applying('m', `Object{spec: Object.spec{${spec}}}`)
  const patching = (expression: string) =>
    applying('m', '', { mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }] })
  const each = (fields: string) =>
    `containers: object.spec.containers.map(c, Object.spec.containers{name: c.name, ${fields}})`
  const patchEach = (end: string) =>
    patching(
      `[0, 1].map(i, JSONPatch{op: 'add', path: '/spec/containers/' + string(i) + '${end}', value: 'a'})`,
    )

  test.each<[string, { spec: object }, boolean]>([
    ['sets a label', labelling('m', 'image', "'a'"), true],
    ['sets a field of each container', setting(each("imagePullPolicy: 'Always'")), true],
    ['patches one', patchEach('/imagePullPolicy'), true],
    [
      'adds a volume',
      patching("[JSONPatch{op: 'add', path: '/spec/volumes/-', value: {'name': 'a'}}]"),
      true,
    ],
    ['rewrites images', rewriting('a', 'b'), false],
    ['patches them', patchEach('/image'), false],
    ['patches whole containers', patchEach(''), false],
    ['copies containers', setting('initContainers: dyn(object.spec.containers)'), false],
    [
      'moves a value',
      patching("[JSONPatch{op: 'move', from: '/spec/a', path: '/spec/containers/0'}]"),
      false,
    ],
    [
      'computes a path',
      patching("[JSONPatch{op: 'add', path: object.metadata.name, value: 'a'}]"),
      false,
    ],
  ])('and %s, an uncovered image is left out, or is not', async (_, policy, expected) => {
    expect(await isLeftOut([OWN, open(policy)], PROXY)).toBe(expected)
  })

  test('but not beside one that fails closed, which is never skipped', async () => {
    expect(await isLeftOut([OWN, rewriting('a', 'b')], PROXY)).toBe(true)
  })
})

test('the most patterns fit the cost limit for the most images, and larger Pods are not filtered', async () => {
  const patterns = Array.from({ length: 300 }, (_, at) => `vendor.example.com/team-${at}/*`)
  const { list, getName, findSkipped } = await openFilter([ALL, exempting(patterns)])
  expect(list.filter.terms.length).toBeGreaterThan(90)
  const image = 'vendor.example.com/team-1/'.padEnd(255, 'a')
  const [most, more] = [0, 1].map((extra) => Array(MAX_FILTERED_IMAGES + extra).fill(image))
  expect([getName(most!) === EMPTY, getName(more!) === EMPTY]).toEqual([true, false])
  expect(await findSkipped([EMPTY], [toSpec(most!), toSpec(more!)])).toEqual([true, false])
})

test('many vendors push no exception out, and keep their exact patterns', FULL_ONLY, async () => {
  const vendors = Array.from({ length: 48 }, (_, at) =>
    covering([`vendor-${at}.example.com/mesh/tool:*`], {}, `q${at}`),
  )
  const tool = 'vendor-1.example.com/mesh/tool'
  const { getName } = await openFilter([ALL, ...vendors, exempting([...VENDOR, `${tool}*`])])
  const images = [PROXY, `${tool}-init:1`, `${tool}:1`]
  expect(images.map((image) => getName([image]) === EMPTY)).toEqual([true, true, false])
})

test('an exception for an incident that names 150 digests fits, and pushes no other one out', async () => {
  const images = Array.from(
    { length: 150 },
    (_, at) => `registry.example.com/shop/app-${at}:1${DIGEST}`,
  )
  const many = Array.from({ length: 300 }, (_, at) => `vendor.example.com/team-${at}/*`)
  const vendor = exempting(VENDOR, { expiresAt: '2030-01-01T00:00:00Z' }, 'vendor')
  const incident = exempting(
    [...images, ...many],
    { expiresAt: '2026-12-29T00:00:00Z' },
    'incident',
  )
  for (const image of [PROXY, images.at(-1)!])
    expect(await isLeftOut([ALL, incident, vendor], image)).toBe(true)
})

test('an image that one policy exempts and another verifies is explained by their shared webhook', async () => {
  const apart = { webhookConfiguration: { timeoutSeconds: 10 } }
  const verifying = { validationConfigurations: { required: false } }
  const documents = (spec: object) => [
    covering(['*'], { ...verifying, ...spec }),
    covering(VENDOR, verifying, 'q'),
    exempting(VENDOR),
  ]
  const { list } = await openFilter(documents({}))
  expect(explainKept(list, 'default', PROXY, NOW)?.fix).toContain('timeoutSeconds in policy p')
  expect((await openFilter(documents(apart))).getName([PROXY])).toBe(EMPTY)
})

test('the patterns that are advised for a pinned image exempt its repository and no other', async () => {
  const pinned = `${PROXY}:1${DIGEST}`
  const { list } = await openFilter([ALL, exempting([`${PROXY}:1`])])
  const fix = explainKept(list, 'default', pinned, NOW)?.fix ?? ''
  const advised = [...fix.matchAll(/'REPOSITORY(.*?)'/g)].map(([, end]) => PROXY + end)
  const { getName } = await openFilter([ALL, exempting(advised)])
  const images = [pinned, `${PROXY}:2`, `${PROXY}-shell:1`, 'vendor.example.com/shell:1']
  expect(images.map((image) => getName([image]) === EMPTY)).toEqual([true, true, false, false])
})

test('the advice for an exception that names a digest exempts no other build', async () => {
  const pinned = `${PROXY}:1${DIGEST}`
  const { list } = await openFilter([ALL, exempting([PROXY + DIGEST])])
  expect(explainKept(list, 'default', pinned, NOW)?.fix).toBe(
    "add the image's exact text to the exception, with the Pod's tag and digest",
  )
  const { getName } = await openFilter([ALL, exempting([PROXY + DIGEST, pinned])])
  const images = [pinned, `${PROXY}:1`, `${PROXY}:1@sha256:${'0'.repeat(64)}`]
  expect(images.map((image) => getName([image]) === EMPTY)).toEqual([true, false, false])
})

test(
  'the pattern of a glob matches every image that the glob matches in some spelling',
  FULL_ONLY,
  () => {
    const HOSTS = ['', 'docker.io/', 'index.docker.io/library/', 'r.io/', 'r.io:443/', 'r.io:5000/']
    const PATHS = ['web', 'web-init', 'shop/web', 'shop/web/web', 'r.io/web', 'test', 'sha256']
    const ENDS = ['', ':latest', ':1', ':web', DIGEST, `:1${DIGEST}`]
    const images = HOSTS.flatMap((host) =>
      PATHS.flatMap((path) => ENDS.map((end) => host + path + end)),
    )
    const usual = images.filter(isUsual).map((image) => ({ image, texts: spellings(image) }))
    let matched = 0
    for (const seed of listSeeds(1500, 250)) {
      const random = new Random(seed)
      // Wildcards begin and end beside a separator, where the pattern makes its claims.
      const parts = random.pick(images).split(/([/:@])/)
      const glob = parts
        .map((part) => (random.chance(0.25) ? random.pick(['*', '?*', '[a-z]*']) : part))
        .join('')
      const [compiled, pattern] = [compileGlob(glob), new RegExp(toCoveringPattern(glob) ?? '')]
      const covered = usual.filter(({ texts }) => texts.some((text) => compiled.matches(text)))
      const missed = covered.filter(({ image }) => !pattern.test(toFullName(image)))
      expect(
        missed.map(({ image }) => image),
        `seed ${seed}: ${glob}`,
      ).toEqual([])
      matched += covered.length
    }
    expect(matched).toBeGreaterThan(1000)
  },
)

test('the functions ask no signature of an image that an entry leaves out', FULL_ONLY, async () => {
  const HOSTS = [
    '',
    '',
    'docker.io/',
    'index.docker.io/',
    'registry-1.docker.io/',
    'r.io/',
    'R.io/',
    'r.io:443/',
    'r.io:0443/',
    'r.io:05000/',
    'r.io:5000/',
    'localhost/',
  ]
  const PATHS = [
    'web',
    'library/web',
    'shop/web',
    'library/shop/web',
    'r.io/web',
    'test/late',
    'shop/web-init',
    'shop/web/init',
  ]
  const ENDS = ['', ':latest', ':1', DIGEST, `:1${DIGEST}`, `:latest${DIGEST}`]
  const seen = { leftOut: 0, kept: 0 }
  for (const seed of listSeeds(60)) {
    const random = new Random(seed)
    const drawImage = () => random.pick(HOSTS) + random.pick(PATHS) + random.pick(ENDS)
    const hide = (text: string) => {
      const from = random.below(Math.min(text.length, 30))
      const [wildcard, length] = random.pick([
        ['*', 99],
        ['*', random.below(9)],
        ['?', 1],
      ] as const)
      return text.slice(0, from) + wildcard + text.slice(from + length)
    }
    const drawRepository = () =>
      random.pick(HOSTS) + random.pick(PATHS) + random.pick([':*', '@*', ':*@*', ':l*', ':1*'])
    const drawGlob = () =>
      random
        .several(2, () => hide)
        .reduce((text, change) => change(text), random.pick([drawImage, drawRepository])())
    const drawGlobs = () => [
      drawGlob(),
      ...(random.chance(0.3) ? [`{${drawGlob()},${drawGlob()}}`] : []),
    ]
    const globs = drawGlobs()
    const loads = globs.every((glob) => explainUselessGlob(glob, globs) === undefined)
    const documents = loads && random.chance(0.7) ? [covering(globs)] : [ALL, exempting(globs)]
    const { list, getName, findSkipped } = await openFilter(documents)
    const prepared = preparePolicy(list.policies[0]!, await loadRuntime(list.policies[0]!))
    const images = HOSTS.flatMap((host) =>
      PATHS.flatMap((path) => ENDS.map((end) => host + path + end)),
    )
    const leftOut = images.filter((image) => getName([image]) === EMPTY)
    for (const image of leftOut) {
      const object = ownedPod(toSpec([image]))
      const view = createView(toPodCreation({ name: 'web', namespace: 'default', object }))
      const [found, exemption] = [getImages(prepared, view), prepared.exceptions?.about(view, NOW)]
      // A registry that never answers shows what is exempt without one.
      const needed =
        found.status === 'ok' && exemption?.status === 'partial'
          ? exemption.removeExempt(found, () => ({ kind: 'pending' }))
          : found
      const about = `seed ${seed}: ${image} under ${JSON.stringify(documents)}`
      expect([isReference(image), needed], about).toMatchObject([true, { status: 'ok', all: [] }])
    }
    const tried = [...random.several(10, drawImage), ...leftOut.slice(0, 10)]
    const skipped = await findSkipped(
      [EMPTY],
      tried.map((image) => toSpec([image])),
    )
    expect(skipped, `seed ${seed}`).toEqual(tried.map((image) => leftOut.includes(image)))
    seen.leftOut += leftOut.length
    seen.kept += images.length - leftOut.length
  }
  expect(Math.min(seen.leftOut, seen.kept)).toBeGreaterThan(1000)
})
