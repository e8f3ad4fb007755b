import { hash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import type { ImageReport } from '#cli/commands/audit/image/report.ts'
import { OCI_INDEX, OCI_MANIFEST, pushBlob, pushManifest } from '#cli/emulators/publish/push.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { countersign } from '#test/cli/harness.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { repushManifest } from '#test/fakes/repushed.ts'
import { runningPod, storedMetadata, writeAuditProject } from '#test/fakes/running.ts'
import { ownedPod, storedRun, storedWorkload, toSpec } from '#test/fakes/workloads.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup } from './setup.ts'
import { deployed, exception, startForecasts, web } from './verified-list-setup.ts'

const { world, host, signed, policy, run, BARE } = await startForecasts()
afterEach(() => world.registry.failures.clear())

const good = await world.push('agent', [])
const other = await world.push('renamed', [])
const FILES = { text: 'bad', armText: 'bad for arm64' }
const { index, platforms } = await pushMultiArchImage(good.target, { ...FILES, tag: 'bad' })
await pushMultiArchImage(other.target, { ...FILES, tag: 'harmless' })
const outer = await pushManifest(
  other.target,
  { schemaVersion: 2, mediaType: OCI_INDEX, manifests: [index] },
  { tag: 'nested' },
)
const { amd64, arm64 } = platforms
const TAG = `${good.reference}:bad`
const RENAMED = `${other.reference}:harmless`
const GONE = { digest: `sha256:${'0'.repeat(64)}` }
const at = ({ digest }: { digest: string }) => `${good.reference}@${digest}`
const BAD = at(index)
const manifest = await fetch(
  `${good.target.url}/v2/${good.target.repository}/manifests/${amd64.digest}`,
  { headers: { accept: amd64.mediaType } },
)
const CONFIG: string = JSON.parse(await manifest.text()).config.digest

/** Pushes what `docker push` makes of a platform: the same config in another manifest. */
const copied = await world.push('copied', [])
await pushMultiArchImage(copied.target, FILES)
const copy = await repushManifest(copied.target, amd64.digest, 'pushed')
const COPY = `${copied.reference}:pushed`
const inCopy = ({ digest }: { digest: string }) => `${copied.reference}@${digest}`
const pushIndex = (...manifests: object[]) =>
  pushManifest(copied.target, { schemaVersion: 2, mediaType: OCI_INDEX, manifests })
const copyIndex = await pushIndex(copy)
const harmless = await pushMultiArchImage(copied.target, { text: 'harmless' })
const attested = await pushIndex(harmless.platforms.amd64, {
  ...copy,
  platform: { architecture: 'unknown', os: 'unknown' },
})
async function pushArtifact(text: string, configType: string, config = '{}') {
  const push = (content: string, type: string) =>
    pushBlob(copied.target, Buffer.from(content), type)
  const parts = { config: await push(config, configType), layers: [await push(text, 'text/plain')] }
  return inCopy(
    await pushManifest(copied.target, { schemaVersion: 2, mediaType: OCI_MANIFEST, ...parts }),
  )
}
const IMPORTED = `docker.io/library/import-2027-01-01@${GONE.digest}`
const ABSENT = {
  kind: 'status',
  status: 404,
  body: '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}',
} as const
const BROKEN = { kind: 'status', status: 500 } as const

const pod = (image: string, id: string, options = {}) => runningPod('a', [[image, id]], options)
const withExtra = (spec: JsonObject, status: JsonObject = {}) => ({
  ...ownedPod('a', { ...toSpec([signed.pinned]), ...spec }),
  status,
})
const extra = [{ name: 'x', image: good.tagged }]
const volume = (reference: string) => ({ volumes: [{ name: 'v', image: { reference } }] })
function emptySet(
  image: string,
  owner: readonly [string, string, string] = ['apps/v1', 'Deployment', 'web'],
) {
  const set = storedWorkload('ReplicaSet', 'web-0', [image], { owner })
  return { ...set, spec: { ...objectAt(set, 'spec'), replicas: 0 } }
}
const revision = {
  apiVersion: 'apps/v1',
  kind: 'ControllerRevision',
  metadata: storedMetadata('web-0', { owner: ['apps/v1', 'StatefulSet', 'web'] }),
  data: { spec: { template: { spec: toSpec([TAG]) } } },
}

/** Returns a line for each match, and then the exit code. */
async function find(image: string, objects: readonly object[], setup: Setup = {}) {
  const { code, out, err } = await run([BARE, ...objects], setup, '--image', image, '-o', 'json')
  expect(out, err).not.toBe('')
  const { clusters }: ImageReport = JSON.parse(out)
  return [...clusters[0]!.matches.map(({ name, state }) => `${name} ${state}`), code]
}

describe('the search', () => {
  const RUNS = ['a runs', 1]
  testVariants<[string, string, object[], unknown[]]>(
    [
      ['passes another image of the repository', TAG, [pod(...runs(good))], [0]],
      ['finds a digest under a tag that has moved on', index.digest, [pod(good.tagged, BAD)], RUNS],
      [
        'finds a tag under another name',
        TAG,
        [pod(RENAMED, `${other.reference}@${index.digest}`)],
        RUNS,
      ],
      ['finds a glob', '*/agent:b*', [pod(TAG, BAD), runningPod('b', [runs(good)])], RUNS],
      ["finds an index's platform", BAD, [pod(good.tagged, at(arm64))], RUNS],
      ['finds the platform of a bare digest', index.digest, [pod(good.tagged, at(arm64))], RUNS],
      ["finds a platform's index", amd64.digest, [pod(BAD, BAD)], RUNS],
      ["passes the index's other platform", at(amd64), [pod(at(arm64), at(arm64))], [0]],
      ['finds a nested index', at(amd64), [pod(`${other.reference}@${outer.digest}`, '')], RUNS],
      ['finds an image that the node knows by its config', TAG, [pod(good.tagged, CONFIG)], RUNS],
      ['goes by the node if the spec has another digest', TAG, [pod(good.pinned, BAD)], RUNS],
      ['finds a copy with another manifest', TAG, [pod(COPY, inCopy(copy))], RUNS],
      [
        'finds a copy by a glob',
        '*/agent:b*',
        [web(TAG), pod(COPY, inCopy(copy))],
        ['web would-start', ...RUNS],
      ],
      ['finds the original of a copy', COPY, [pod(BAD, BAD)], RUNS],
      ['finds a copy in another index', TAG, [pod(inCopy(copyIndex), '')], RUNS],
      [
        "finds a copy's digest under a tag that has moved on",
        TAG,
        [pod(good.tagged, inCopy(copy))],
        RUNS,
      ],
      ['finds a template with the tag of a copy', TAG, [web(COPY)], ['web would-start', 1]],
      ["passes the copy of the index's other platform", at(arm64), [pod(COPY, inCopy(copy))], [0]],
      ["passes an index's attestation manifest", TAG, [pod(inCopy(attested), '')], [0]],
      ['finds an imported image by its tag', BAD, [pod(TAG, IMPORTED)], RUNS],
      ['finds an imported image that is named', TAG, [pod(TAG, IMPORTED)], RUNS],
      [
        'finds an imported image whose digest the registry has',
        BAD,
        [pod(good.tagged, IMPORTED.replace(GONE.digest, amd64.digest))],
        RUNS,
      ],
      ['passes an imported image of another repository', TAG, [pod(copied.tagged, IMPORTED)], [0]],
      [
        'passes an imported image whose tag no registry has',
        TAG,
        [web(`${COPY}-local`), pod(`${COPY}-local`, IMPORTED)],
        [0],
      ],
      [
        "cannot tell for an imported image of the image's repository",
        TAG,
        [pod(good.tagged, IMPORTED)],
        [2],
      ],
      [
        'cannot tell the copies of an imported digest',
        GONE.digest,
        [pod(TAG, IMPORTED)],
        ['a runs', 2],
      ],
      ['looks into excluded namespaces', TAG, [pod(TAG, BAD, { namespace: 'kube-system' })], RUNS],
      [
        'finds an init container',
        TAG,
        [
          withExtra(
            { initContainers: extra },
            { initContainerStatuses: [{ name: 'x', imageID: BAD }] },
          ),
        ],
        RUNS,
      ],
      [
        'finds a debug container',
        TAG,
        [
          withExtra(
            { ephemeralContainers: extra },
            { ephemeralContainerStatuses: [{ name: 'x', imageID: BAD }] },
          ),
        ],
        RUNS,
      ],
      ['finds a pinned volume', TAG, [withExtra(volume(BAD))], RUNS],
      [
        'finds a volume by its status',
        TAG,
        [
          withExtra(volume(good.tagged), {
            containerStatuses: [
              { volumeMounts: [{ name: 'v', volumeStatus: { image: { imageRef: BAD } } }] },
            ],
          }),
        ],
        RUNS,
      ],
      ['cannot tell for a volume without a digest', TAG, [withExtra(volume(good.tagged))], [2]],
      [
        'finds a Pod whose tag has moved to the image',
        BAD,
        [pod(TAG, at(good))],
        ['a would-start', 1],
      ],
      [
        'finds a CronJob between its runs',
        BAD,
        storedRun('a', [RENAMED], [RENAMED]),
        ['a would-start', 1],
      ],
      [
        'lists a workload once for each state',
        BAD,
        [...deployed(TAG, [BAD]), emptySet(TAG)],
        ['web runs', 'web would-start', 1],
      ],
      ['lists an old ReplicaSet', BAD, [web(good.tagged), emptySet(TAG)], ['web rollback', 0]],
      [
        'lists an old revision',
        BAD,
        [{ ...web(good.tagged), kind: 'StatefulSet' }, revision],
        ['web rollback', 0],
      ],
      [
        'counts an idle Rollout',
        BAD,
        [emptySet(TAG, ['argoproj.io/v1', 'Rollout', 'a'])],
        ['a would-start', 1],
      ],
      [
        'passes an old ReplicaSet whose image is deleted',
        BAD,
        [web(good.tagged), emptySet(at(GONE))],
        [0],
      ],
      ['finds a deleted digest', at(GONE), [pod(good.tagged, at(GONE))], ['a runs', 2]],
      ['finds a deleted tag', `${TAG}-gone`, [pod(`${TAG}-gone`, at(GONE))], ['a runs', 2]],
      ['cannot tell the platforms of a deleted digest', GONE.digest, [], [2]],
      ['cannot tell what a deleted index holds', BAD, [pod(at(GONE), '')], [2]],
      [
        'cannot tell from a dump without the workloads',
        BAD,
        deployed(TAG, [good.pinned]).slice(2),
        [2],
      ],
    ],
    oneIn(3),
  )('%s', async (_, image, objects, expected) => {
    expect(await find(image, objects)).toEqual(expected)
  })

  test.each([
    ['the empty config', 'application/vnd.oci.empty.v1+json', '{}'],
    ["an empty config with an image's type", 'application/vnd.oci.image.config.v1+json', '{}'],
    ['a config of another type', 'application/vnd.example.config.v1+json', '{"format":1}'],
  ])('two artifacts that share %s are different', async (_, type, config) => {
    const [one, another] = [
      await pushArtifact('a', type, config),
      await pushArtifact('b', type, config),
    ]
    expect(await find(one, [withExtra(volume(another))])).toEqual([0])
    expect(await find(one, [withExtra(volume(one))])).toEqual(RUNS)
  })

  const inIndex = [pod(inCopy(harmless.index), '')]
  testVariants<[string, { digest: string }, typeof ABSENT | typeof BROKEN, object[], number]>(
    [
      ['lacks a platform of another index', harmless.platforms.arm64, ABSENT, inIndex, 0],
      ['fails on a platform of another index', harmless.platforms.arm64, BROKEN, inIndex, 2],
      ['lacks a platform of the image', arm64, ABSENT, [], 0],
      ['fails on a platform of the image', arm64, BROKEN, [], 2],
      ['fails on an imported digest', GONE, BROKEN, [pod(copied.tagged, IMPORTED)], 2],
    ],
    oneIn(3),
  )('a registry that %s', async (_, { digest }, failure, objects, code) => {
    world.registry.failures.add(failure, { on: new RegExp(digest) })
    expect(await find(TAG, objects)).toEqual([code])
  })

  test.each([
    ['the image', [amd64, arm64], []],
    ['another index', Object.values(harmless.platforms), inIndex],
  ])('a registry that lacks every platform of %s gives no all-clear', async (_, gone, objects) => {
    for (const { digest } of gone) world.registry.failures.add(ABSENT, { on: new RegExp(digest) })
    expect(await find(TAG, objects)).toEqual([2])
  })

  test('a platform that a mirror lacks is read where the index was seen too', async () => {
    world.registry.failures.add(ABSENT, { on: new RegExp(`agent/manifests/${amd64.digest}`) })
    const objects = [web(RENAMED), pod(COPY, inCopy(copy))]
    expect(await find(TAG, objects)).toEqual(['web would-start', ...RUNS])
  })

  test('a platform that a copy lacks is read at its origin', async () => {
    world.registry.failures.add(ABSENT, { on: new RegExp(`agent/manifests/${amd64.digest}`) })
    const registries = { copies: [{ prefix: good.reference, origin: other.reference }] }
    expect(await find(TAG, [pod(COPY, inCopy(copy))], { registries })).toEqual(RUNS)
  })

  test('says why it takes a copy, and names an import that it has not compared', async () => {
    const { out } = await run([web(COPY), pod(other.tagged, IMPORTED)], {}, '--image', TAG)
    expect(out).toContain(`${copy.digest} has the same config as ${amd64.digest}`)
    expect(out).toContain(`not compared: a node has imported ${other.tagged} as ${GONE.digest}`)
  })

  test('a glob also matches the names of copies', async () => {
    const registries = { copies: [{ prefix: other.reference, origin: good.reference }] }
    expect(await find(`${good.reference}:*`, [web(RENAMED)], { registries })).toEqual([
      'web would-start',
      1,
    ])
  })

  test('a registry that fails hides no Pod or template, and gives no all-clear', async () => {
    world.registry.failures.add({ kind: 'status', status: 500 })
    expect(await find(BAD, [pod(TAG, BAD), web(TAG)])).toEqual(['web would-start', 'a runs', 2])
    expect(await find(TAG, [])).toEqual([2])
  })

  test('names the kinds of workload that a dump has none of', async () => {
    const search = (...flags: string[]) => run([web(good.tagged)], {}, '--image', TAG, ...flags)
    const { code, out } = await search()
    const named = /because the dump has none: (.*)/.exec(out)?.[1]?.split(', ')
    expect([code, named]).toEqual([0, expect.arrayContaining(['cronjobs.batch'])])
    expect(named).not.toContain('deployments.apps')
    expect(JSON.parse((await search('-o', 'json')).out).clusters[0].notInDump).toEqual(named)
  })

  test('YAML has what JSON has', async () => {
    const print = async (format: string) =>
      parse((await run([pod(TAG, BAD)], {}, '--image', TAG, '-o', format)).out)
    expect(await print('yaml')).toEqual({ ...(await print('json')), time: expect.any(String) })
  })

  test.each([[[]], [['-o', 'json']], [['--print-block']]])(
    'each cluster that cannot be read is named with %j',
    async (flags) => {
      const folder = await mkdtemp(path.join(tmpdir(), 'audit-image-'))
      onTestFinished(() => rm(folder, { recursive: true }))
      const clusters = [{ name: 'eu' }, { name: 'us' }]
      const config = await writeAuditProject(folder, host, [JSON.stringify(policy())], clusters)
      const kubeconfig = path.join(folder, 'kubeconfig')
      await writeFile(kubeconfig, 'apiVersion: v1\nkind: Config\n')
      const args = ['--config', config, '--kubeconfig', kubeconfig, '--image', TAG, ...flags]
      const { code, out, err } = await countersign(['audit', ...args])
      expect(out + err).toMatch(/cluster eu was not searched.*\n.*cluster us was not searched/)
      expect([code, out]).toEqual([2, expect.stringContaining(index.digest)])
    },
  )

  testVariants(
    [
      ['a short digest', '--image sha256:abc', 'audit: --image: sha256:abc: a digest is sha256:'],
      ['a repository alone', `--image ${good.reference}`, 'add a tag or a digest'],
      ['a broken glob', '--image a{b', '--image: '],
      ['CSV', `--image ${TAG} -o csv`, 'use -o text, json or yaml'],
      ['another mode', `--image ${TAG} --signers`, 'cannot be used with'],
      ['a block without an image', '--print-block', 'add --image'],
      ['a block without a digest', '--image */nothing:* --print-block', 'no digest is known'],
    ],
    oneIn(3),
  )('%s is refused', async (_, flags, message) => {
    const result = await run([BARE], {}, ...flags.split(' '))
    expect(result).toMatchObject({ code: 2, out: '', err: expect.stringContaining(message) })
  })
})

describe('an image with the same layers', async () => {
  const { target, reference } = await world.push('built', [])
  const EMPTY = '\0'.repeat(1024)
  const PROCESS = { Entrypoint: ['/agent'], Cmd: ['run'], Env: ['A=1'] }
  /** Each layer is one of these texts. `pack` stands for its compression. */
  async function build(files: string[], more: object = {}, pack = (text: string) => text) {
    const push = (text: string, type: string) => pushBlob(target, Buffer.from(text), type)
    const diff_ids = files.map((text) => `sha256:${hash('sha256', text)}`)
    const json = JSON.stringify({ config: { ...PROCESS, ...more }, rootfs: { diff_ids } })
    const config = await push(json, 'application/vnd.oci.image.config.v1+json')
    const layers = []
    for (const text of files) layers.push(await push(pack(text), 'text/plain'))
    const manifest = { schemaVersion: 2, mediaType: OCI_MANIFEST, config, layers }
    const descriptor = await pushManifest(target, manifest)
    return {
      descriptor,
      config,
      digest: descriptor.digest,
      name: `${reference}@${descriptor.digest}`,
    }
  }
  const AGENT = ['base', 'agent']
  const LABELS = { Labels: { importedBy: 'platform' } }
  const sought = await build(AGENT)
  const extended = await build([...AGENT, 'plugin'])
  const block = (objects: object[], ...more: string[]) =>
    run([BARE, ...objects], {}, '--print-block', '--image', sought.name, ...more)

  testVariants<[string, Parameters<typeof build>, number, boolean]>(
    [
      ['a new label is found and blocked', [AGENT, LABELS], 1, true],
      ['one more layer is found, and not blocked', [[...AGENT, 'plugin']], 1, false],
      ['only the same base is not found', [['base', 'next agent']], 0, false],
      ['only the base is not found', [['base']], 0, false],
      [
        'another compression is found and blocked',
        [AGENT, LABELS, (text) => `${text}.zst`],
        1,
        true,
      ],
      ['another order is found, and not blocked', [AGENT.toReversed()], 1, false],
      ['another entrypoint is found, and not blocked', [AGENT, { Entrypoint: ['/sh'] }], 1, false],
      ['another command is found, and not blocked', [AGENT, { Cmd: ['stop'] }], 1, false],
      ['another environment is found, and not blocked', [AGENT, { Env: ['A=2'] }], 1, false],
    ],
    oneIn(4),
  )('%s', async (_, how, code, isBlocked) => {
    const { name, digest } = await build(...how)
    const objects = [pod(name, name)]
    expect(await find(sought.name, objects)).toEqual(code === 1 ? ['a runs', 1] : [0])
    const printed = await block(objects)
    expect([printed.code, printed.out.includes(digest)], printed.err).toEqual([0, isBlocked])
    expect(printed.err.includes(`add --image ${name}`)).toBe(code === 1 && !isBlocked)
  })

  test('is listed by its index, with the --image that blocks it', FULL_ONLY, async () => {
    const manifests = [extended.descriptor]
    const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
    const { digest } = await pushManifest(target, body, { tag: 'extended' })
    const objects = [web(`${reference}:extended`)]
    const { out } = await run([BARE, ...objects], {}, '--image', sought.name)
    expect(out).toContain(`${digest} has all layers of ${sought.digest}`)
    expect(out).toMatch(/would-start .*, which has all layers of the image/)
    expect((await block(objects)).err).not.toContain('gets no new Pod')
    const added = await block(objects, '--image', /add --image (\S+)/.exec(out)![1]!)
    expect(added.out).toContain(`*@${digest}`)
    expect(added.err).toContain('shop/web gets no new Pod')
  })

  test('an image without files is in no other', FULL_ONLY, async () => {
    const [empty, { name }] = [await build([EMPTY]), await build([EMPTY, 'app'])]
    expect(await find(empty.name, [pod(name, name)])).toEqual([0])
  })

  testVariants(
    [
      ['the other image', extended],
      ['the sought image', sought],
    ] as [string, typeof sought][],
    oneIn(2),
  )('is not ruled out if the config of %s cannot be read', async (_, { config }) => {
    world.registry.failures.add(BROKEN, { on: new RegExp(config.digest) })
    expect(await find(sought.name, [pod(extended.name, extended.name)])).toEqual([2])
  })

  test('a config that only a node has leaves the search incomplete', FULL_ONLY, async () => {
    const objects = [BARE, pod(good.tagged, extended.config.digest)]
    const { code, out } = await run(objects, {}, '--image', sought.name)
    expect([code, out]).toEqual([2, expect.stringContaining('a node reports only')])
  })
})

describe('the block', () => {
  const policies = [policy({ matchImageReferences: [{ glob: `${signed.reference}:*` }] })]
  const print = (image: string, objects: readonly object[], setup: Setup = {}) =>
    run([BARE, ...objects], { policies, ...setup }, '--print-block', '--image', ...image.split(' '))
  const copies = [{ prefix: `${host}/kept`, origin: good.reference }]

  testVariants<[string, string, object[], { digest: string }[], string[], number, Setup?]>(
    [
      [
        'an index and its platforms, although nothing runs them',
        TAG,
        [],
        [index, amd64, arm64],
        [good.reference],
        0,
      ],
      [
        'a platform and the indexes that were seen',
        at(amd64),
        [web(RENAMED)],
        [amd64, index],
        [good.reference, other.reference],
        0,
      ],
      [
        'the copies of its repositories',
        at(amd64),
        [],
        [amd64],
        [good.reference, `${host}/kept`],
        0,
        { registries: { copies } },
      ],
      [
        'a copy with another manifest, and its index',
        at(amd64),
        [web(inCopy(copyIndex))],
        [amd64, copy, copyIndex],
        [good.reference, copied.reference],
        0,
      ],
      [
        'no made-up name of an imported image',
        TAG,
        [pod(TAG, IMPORTED)],
        [index, GONE, amd64, arm64],
        [good.reference],
        0,
      ],
      ['a digest that no registry has', GONE.digest, [], [GONE], [], 2],
      [
        'only the values that have a digest',
        `${at(amd64)} --image */nothing:*`,
        [],
        [amd64],
        [good.reference],
        2,
      ],
    ],
    oneIn(3),
  )('has %s', async (_, image, objects, digests, repositories, exitCode, setup = {}) => {
    const { code, out, err } = await print(image, objects, setup)
    expect(code, err).toBe(exitCode)
    const globs = [
      ...digests.map(({ digest }) => `*@${digest}`),
      ...repositories.sort().map((each) => `${each}:*`),
    ]
    expect(parse(out).spec.matchImageReferences).toEqual(globs.map((glob) => ({ glob })))
  })

  test('fails the Pod that runs it under a good tag, and no other', async () => {
    const setup = { policies: [...policies, (await print(TAG, [])).out] }
    expect((await run([pod(good.tagged, at(arm64))], setup)).code).toBe(1)
    expect((await run([pod(...runs(good))], setup)).code).toBe(0)
    expect(parse((await print(TAG, [], setup)).out).metadata.name).toMatch(/^block-\w{12}-2$/)
  })

  const replacements = { validHours: 24 }
  const LOST = `Deployment shop/web with ${good.tagged}: would`
  testVariants<[string, object[], object, string]>(
    [
      ['a good tag without the list', [web(good.tagged)], {}, `${LOST} not come back`],
      [
        'a good tag without the map',
        [web(good.tagged)],
        { replacements },
        `${LOST} no longer come back`,
      ],
      [
        'that tag in a cluster that lists its policies',
        [web(good.tagged)],
        { replacements, policies: ['signed'] },
        `${LOST} no longer come back`,
      ],
      ['a good tag that cannot be pinned', [web(`${TAG}-gone`)], {}, '-gone: may get no new Pod'],
      [
        'an operator whose tag gets pinned',
        [pod(...runs(good), { owner: ['example.com/v1', 'Database', 'a'] })],
        {},
        'operator',
      ],
      [
        'a Pod that the webhooks leave out',
        [pod(TAG, BAD, { namespace: 'kube-system' })],
        {},
        'Pod kube-system/a is not stopped',
      ],
      ['a tag with several digests', [pod(TAG, at(good))], {}, 'stands for 2 digests'],
      [
        'a cluster that would lack it',
        [],
        { policies: ['signed'] },
        'lists its policies: add block-',
      ],
      ['ImagePolicyWebhook', [], { imageReview: {} }, 'cannot apply a block'],
      ['a cluster that only audits', [], { mode: 'audit' }, 'denies nothing there'],
    ],
    oneIn(3),
  )('comes with a line about %s', async (_, objects, cluster, line) => {
    expect((await print(TAG, objects, { cluster })).err).toContain(line)
  })

  test.each([
    ['workloads', true],
    ['pods', false],
  ])('with pin: %s, warns that an exempt tag may move: %s', async (pin, warns) => {
    const { code, err } = await print(TAG, [], {
      policies: [...policies, exception({ images: [good.tagged] })],
      config: { pin },
    })
    expect([code, err.includes('once its tag moves')], err).toEqual([0, warns])
  })

  test('has to be published if the functions take a bundle', async () => {
    const policyBundle = {
      url: 'https://policies.shop.test/a.json',
      key: { kms: 'awskms:///alias/a' },
    }
    const config = { policyBundle, kms: { region: 'eu-central-1' } }
    expect((await print(TAG, [], { config })).err).toContain('publish one with the block')
  })

  test('names no good tag that the digest map brings back', async () => {
    const cluster = {
      pin: 'pods',
      kubernetes: '1.37',
      replacements: { ...replacements, tags: true },
    }
    const running = pod(...runs(good), { owner: ['apps/v1', 'ReplicaSet', 'web-1'] })
    const { code, err } = await print(TAG, [...deployed(good.tagged, []).slice(0, 2), running], {
      cluster,
    })
    expect([code, err]).toEqual([0, expect.not.stringContaining('shop/web')])
  })

  test('is found and printed as the runbook shows', async () => {
    const page = readPage('docs/guides/operations.md')
      .replaceAll('ghcr.io/vendor/agent', good.reference)
      .replaceAll(':2.4.1', ':bad')
      .replaceAll('prod-eu', 'prod')
      .replaceAll(
        /(shop|Deployment|ReplicaSet|Pod)\/agent(?![:\w])(?<!:\d+\/shop\/agent)/g,
        '$1/web',
      )
      .replaceAll('as agent', 'as c0')
    const objects = deployed(TAG, [`${TAG}@${index.digest}`])
    const shown = (step: number) => blockUnder(page, 'Block one image', step).output!
    // The runbook reads a cluster and not a dump.
    const asLive = (text: string) => text.replace(/.*the dump has none.*\n+/, '')
    expect(asLive((await run([BARE, ...objects], {}, '--image', TAG)).out)).toMatch(shown(0))
    expect(asLive((await print(TAG, objects)).err)).toMatch(shown(1))
  })
})
