import { beforeEach, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { OCI_INDEX } from '#shared/registry/manifest.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { MAX_COMPARED_TAGS, MAX_READ_INDEXES } from '#shared/tools/fleet/audit/digests/state.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { type KeyName, type PushedImage, policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, signed, run, audit } = await startAudits()
beforeEach(() => world.reset())

type Expected = (string | number)[]

const getStored = ({ target }: PushedImage) => world.registry.repositories.get(target.repository)!

let pushed = 0

/** A signed image whose tag has since moved to another, which these keys have signed. */
async function pushMoved(next: KeyName[] = ['release']): Promise<PushedImage> {
  const image = await world.push(`app-${pushed++}`, ['release'])
  const descriptor = await pushImage(image.target, { text: 'next', tag: '1.0' })
  const signers = next.map((key) => world.signers[key])
  if (signers.length > 0) await signImage(image.target, { ...image, descriptor }, signers, 'tag')
  return image
}

/** Deletes the manifest as a lifecycle rule does. Its signature stays. */
function remove(image: PushedImage): PushedImage {
  getStored(image).manifests.delete(image.digest)
  return image
}

async function list(objects: object[], setup: Setup = {}): Promise<Expected> {
  const { workloads, found } = await audit(objects, setup)
  const warned = workloads.flatMap(({ name, warnings = [] }) =>
    warnings.map(({ type }) => `${name} ${type}`),
  )
  return [...warned, ...found]
}

const PINNED = { annotations: { [OUTCOMES_ANNOTATION]: '{}' } }
const PODS: Setup = { cluster: { pin: 'pods' } }
const UNCOVERED: Setup = {
  policies: [policyText(world.keys, { spec: '  matchImageReferences: [{glob: "*/signed*"}]' })],
}
/** The command refuses a dump without any Pod. */
const FINISHED = { ...runningPod('done', []), status: { phase: 'Succeeded' } }
const cron = (image: string) => [storedWorkload('CronJob', 'a', [image]), FINISHED]

/** A Deployment with this image, and its Pod with these. */
function deployed(written: string, running: string | string[], annotations = {}) {
  const of = (kind: string, name: string) => ({ owner: ['apps/v1', kind, name] as const })
  return [
    withMetadata(storedWorkload('Deployment', 'a', [written]), { annotations }),
    storedWorkload('ReplicaSet', 'a-1', [written], of('Deployment', 'a')),
    ownedPod('a-1-x', [running].flat(), { ...of('ReplicaSet', 'a-1'), ...PINNED }),
  ]
}

describe.each<[string, Setup]>([
  ['pin: workloads', {}],
  ['pin: pods', PODS],
])('under %s', (_, setup) => {
  const LOST: [Expected, Expected] = [
    ['a untagged-digest', 0],
    ['a cannot-restart', 1],
  ]

  testVariants<[string, (image: PushedImage) => object[], Expected, Expected, Setup?]>(
    [
      ['a template needs its digest', ({ pinned }) => deployed(pinned, pinned), ...LOST],
      ['so does a CronJob between runs', ({ pinned }) => cron(pinned), ...LOST],
      [
        'so does a digest without a tag',
        ({ reference, digest }) => cron(`${reference}@${digest}`),
        ...LOST,
      ],
      [
        'so does a Pod without a controller',
        ({ pinned }) => [runningPod('a', [[pinned, '']])],
        ...LOST,
      ],
      [
        "so does an operator's Pod that came with it",
        ({ pinned }) => [ownedPod('a', [pinned])],
        ...LOST,
      ],
      [
        'so does an image that no policy covers',
        ({ pinned }) => deployed(pinned, pinned),
        ...LOST,
        UNCOVERED,
      ],
      [
        "so does one in an operator's Pod, since admission has not pinned it",
        ({ pinned }) => [ownedPod('a', [pinned], PINNED)],
        ...LOST,
        UNCOVERED,
      ],
      [
        "an operator's Pod that admission may have pinned is in doubt",
        ({ pinned }) => [ownedPod('a', [pinned], PINNED)],
        ['a untagged-digest', 0],
        ['a unknown', 2],
      ],
      [
        'a template with a tag needs no digest, although what runs cannot be verified without it',
        ({ tagged, pinned }) => deployed(tagged, pinned),
        [0],
        ['a unknown', 2],
      ],
      [
        'a namespace that the webhooks leave out is not looked at',
        ({ pinned }) => [
          storedNamespace('kube-system'),
          ownedPod('a', [pinned], { namespace: 'kube-system' }),
        ],
        ['a not-covered', 0],
        ['a not-covered', 0],
      ],
    ],
    oneIn(3),
  )('%s', async (_, toObjects, untagged, deleted, more) => {
    const image = await pushMoved()
    expect(await list(toObjects(image), { ...setup, ...more })).toEqual(untagged)
    expect(await list(toObjects(remove(image)), { ...setup, ...more })).toEqual(deleted)
  })

  const FAILS = ['a cannot-restart', 1]

  testVariants<[string, (image: PushedImage) => object[], Expected]>(
    [
      ['stops a template with the tag', ({ tagged, pinned }) => deployed(tagged, pinned), FAILS],
      ['does not stop one with a stored digest', ({ pinned }) => deployed(pinned, pinned), [0]],
      [
        "may stop an operator's pinned Pod",
        ({ pinned }) => [ownedPod('a', [pinned], PINNED)],
        FAILS,
      ],
      [
        'does not stop one that came with its digest',
        ({ pinned }) => [ownedPod('a', [pinned])],
        [0],
      ],
      [
        'stops a sidecar of a workload that chooses to pin Pods',
        ({ pinned }) =>
          deployed(signed.pinned, [signed.pinned, pinned], { [PIN_ANNOTATION]: 'pods' }),
        FAILS,
      ],
      [
        'is not held against one that chooses to be pinned',
        ({ pinned }) =>
          deployed(signed.pinned, [signed.pinned, pinned], { [PIN_ANNOTATION]: 'workloads' }),
        [0],
      ],
    ],
    oneIn(3),
  )('a tag that has moved to an unsigned image %s', async (_, toObjects, expected) => {
    const image = await pushMoved([])
    getStored(image).tags.set('commit', image.digest)
    expect(await list(toObjects(image), setup)).toEqual(expected)
  })
})

describe('a what-if', () => {
  const policies = [policyText(world.keys, { spec: '  validationActions: [Audit]' })]

  test.each<[string, (image: PushedImage) => object[], Expected, Setup?]>([
    [
      'counts a deleted digest that Deny would refuse',
      ({ pinned }) => cron(pinned),
      ['a cannot-restart new', 1],
    ],
    [
      'does not count one that no policy covers',
      ({ pinned }) => cron(pinned),
      ['a cannot-restart', 0],
      { proposed: UNCOVERED.policies! },
    ],
    ['nor one that only runs', ({ tagged, pinned }) => deployed(tagged, pinned), ['a unknown', 0]],
    [
      'nor one that only a node reports',
      (image) => [runningPod('a', [runs(image)])],
      ['a unknown', 0],
    ],
  ])('%s', async (_, toObjects, expected, more) => {
    const objects = toObjects(remove(await pushMoved()))
    expect(await list(objects, { policies, proposed: [policyText(world.keys)], ...more })).toEqual(
      expected,
    )
  })
})

describe('the search for a tag', () => {
  const LIST = { on: /tags\/list/ }
  const reply = (body: object, headers = {}, times?: number) =>
    world.registry.failures.add(
      { kind: 'status', status: 200, body: JSON.stringify(body), headers },
      { ...LIST, ...(times && { times }) },
    )
  const addTags = (image: PushedImage, count: number, name: (at: number) => string) => {
    const { tags } = getStored(image)
    for (let at = 0; at < count; at++) tags.set(name(at), tags.get('1.0')!)
  }
  const addIndex = (image: PushedImage, tag: string, manifests: object[]) => {
    const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests, annotations: { tag } }
    getStored(image).putManifest(tag, OCI_INDEX, Buffer.from(JSON.stringify(index)))
  }
  const toSignatureTag = (at: number) => `sha256-${`${at}`.padStart(64, '0')}.sig`
  const UNTAGGED = /^no tag points to \S+ any more/
  const untold = (why: string) => RegExp(`^could not tell whether a tag still points to .*${why}`)

  testVariants<[string, (image: PushedImage) => unknown, RegExp | undefined]>(
    [
      ["finds a commit's", (image) => getStored(image).tags.set('commit', image.digest), undefined],
      [
        'finds an index that has the image',
        (image) => addIndex(image, 'all', [image.descriptor]),
        undefined,
      ],
      [
        'follows the link to the next page',
        (image) => {
          getStored(image).tags.set('commit', image.digest)
          reply({ tags: ['1.0'] }, { link: '<?last=1.0>; rel="next"' }, 1)
        },
        undefined,
      ],
      [
        'asks for more after a full page without a link',
        (image) => {
          getStored(image).tags.set('commit', image.digest)
          reply({ tags: Array.from({ length: 1000 }, (_, at) => toSignatureTag(at)) }, {}, 1)
        },
        undefined,
      ],
      [
        'finds none if the own tag is gone',
        (image) => getStored(image).tags.delete('1.0'),
        UNTAGGED,
      ],
      ['finds none in an index of other images', (image) => addIndex(image, 'all', []), UNTAGGED],
      [
        'skips the tags of signatures',
        (image) => addTags(image, MAX_COMPARED_TAGS, toSignatureTag),
        UNTAGGED,
      ],
      [
        'cannot tell among too many tags',
        (image) => addTags(image, MAX_COMPARED_TAGS, String),
        untold(`compares at most ${MAX_COMPARED_TAGS}`),
      ],
      [
        'finds the advised tag among too many',
        (image) => {
          addTags(image, MAX_COMPARED_TAGS, String)
          getStored(image).tags.set(`keep-${image.digest.slice(7, 19)}`, image.digest)
        },
        undefined,
      ],
      [
        'cannot tell among too many indexes',
        (image) => {
          for (let at = 0; at <= MAX_READ_INDEXES; at++) addIndex(image, `i${at}`, [])
        },
        untold(`reads at most ${MAX_READ_INDEXES}`),
      ],
      [
        'cannot tell if the list is refused',
        () => world.registry.failures.add({ kind: 'status', status: 403 }, LIST),
        untold('403'),
      ],
      ['cannot tell from what is no list', () => reply({}), untold('is malformed')],
      [
        'cannot tell from a list without end',
        () => reply({ tags: [] }, { link: '<?last=a>; rel="next"' }),
        untold('more than 20 pages'),
      ],
      [
        'does not follow a link to another host',
        () =>
          reply(
            { tags: [] },
            { link: `<${world.registry.url.replace('http', 'https')}/v2/>; rel="next"` },
          ),
        untold('continues on another host'),
      ],
      [
        'cannot tell if a tag cannot be read',
        (image) => {
          addTags(image, 1, () => 'broken')
          world.registry.failures.add({ kind: 'status', status: 403 }, { on: /broken/ })
        },
        untold('403'),
      ],
    ],
    oneIn(3),
  )('%s', async (_, change, message) => {
    const image = await pushMoved()
    change(image)
    const { workloads, found } = await audit(cron(image.pinned))
    expect(found).toEqual([0])
    expect(workloads[0]?.warnings?.map((each) => each.message)).toEqual(
      message && [expect.stringMatching(message)],
    )
  })

  test('costs one request while the own tag points to the digest', async () => {
    await audit(deployed(signed.pinned, signed.pinned), {
      policies: [policyText(world.keys, { spec: '  matchImageReferences: [{glob: "*/other*"}]' })],
    })
    expect(world.registry.requests.map(({ method, url }) => `${method} ${url}`)).toEqual([
      'HEAD /v2/signed/manifests/1.0',
    ])
  })
})

test('a registry that refuses an image gives a warning only where no finding says so', async () => {
  const image = await pushMoved()
  world.registry.failures.add({ kind: 'status', status: 403 })
  expect(await list(cron(image.pinned), UNCOVERED)).toEqual(['a unchecked-digest', 0])
  expect(await list(cron(image.pinned))).toEqual(['a unknown', 2])
})

test("a mirror's copy does not hide that a digest is deleted", async () => {
  const [image, mirror] = [await pushMoved(), await startRegistry()]
  try {
    const { manifests, tags, blobs } = getStored(image)
    await pushImage({ ...image.target, url: mirror.url }, { text: 'any', tag: 'any' })
    const copy = mirror.repositories.get(image.target.repository)!
    for (const [digest, manifest] of manifests) copy.manifests.set(digest, manifest)
    for (const [digest, blob] of blobs) copy.blobs.set(digest, blob)
    for (const [tag, digest] of tags) copy.tags.set(tag, digest)
    copy.tags.set('1.0', image.digest)
    const registries = {
      plainHttp: [world.registry.host, mirror.host],
      mirrors: [{ origin: world.registry.host, endpoints: [mirror.host] }],
    }
    expect(await list(cron(image.pinned), { registries })).toEqual(['a untagged-digest', 0])
    expect(await list(cron(remove(image).pinned), { registries })).toEqual(['a cannot-restart', 1])
  } finally {
    await mirror.close()
  }
})

test.each(['text', 'yaml', 'csv', 'html', 'openreports'])(
  '-o %s has the warning',
  async (format) => {
    const { pinned, reference, digest } = await pushMoved()
    const { code, out } = await run(cron(pinned), {}, '-o', format)
    const text = out.replace(/\s+/g, ' ')
    expect(code).toBe(0)
    expect(text).toContain(`no tag points to ${pinned} any more`)
    expect(text).toContain(`crane tag ${reference}@${digest} keep-${digest.slice(7, 19)}`)
  },
)
