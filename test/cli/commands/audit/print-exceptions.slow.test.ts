import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { AUDIT, createDocuments, PINNING } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, run, audit } = await startAudits()
const { signer, blockList, defaultDeny } = createDocuments(world)
const ours = await world.push('shop/api', ['release'])
const bare = await world.push('shop/bare', [])
const redis = await world.push('tools/redis', [])
const hook = await world.push('tools/hook', [])
const miner = await world.push('stranger/miner', ['other'])
const moved = await world.push('tools/moved', [])
await pushImage(moved.target, { text: 'a newer build', tag: '1.0' })

const DAY_MS = 24 * 60 * 60 * 1000
const toDate = (days: number) => new Date(Date.now() + days * DAY_MS).toISOString().slice(0, 10)
const DATE = toDate(30)
const POLICIES = [signer('shop', 'release'), defaultDeny()]

const pod = (name: string, ...images: PushedImage[]) => runningPod(name, images.map(runs))
const manifest = (kind: string, name: string, images: string[], namespace = 'shop'): JsonObject => {
  const template = { spec: toSpec(images) }
  const [apiVersion, spec] = {
    Pod: ['v1', template.spec],
    Deployment: ['apps/v1', { template }],
    Job: ['batch/v1', { template }],
    CronJob: ['batch/v1', { schedule: '@daily', jobTemplate: { spec: { template } } }],
  }[kind]!
  return {
    apiVersion,
    kind,
    metadata: { name, ...(namespace && { namespace }) },
    spec,
  } as JsonObject
}

async function print(objects: readonly object[], given: Setup = {}, ...flags: string[]) {
  const setup = { policies: POLICIES, ...given }
  const args = flags.length > 0 ? flags : ['--print-exceptions', '--expires', DATE]
  const { code, out, err } = await run(objects, setup, ...args)
  const exceptions = [...parseAllDocuments(out)].map((each) => each.toJS())
  const exempt = Object.fromEntries(
    exceptions.map(({ spec }) => [spec.matchConditions[0].expression, spec.images]),
  )
  /** The exit code of a plain audit with the printed exceptions. */
  const auditAgain = async () =>
    (await audit(objects, { ...setup, policies: [...setup.policies, out] })).found.at(-1)
  return { code, out, err, exceptions, exempt, auditAgain }
}

const IN_SHOP = 'request.namespace == "shop"'

test('prints one dated exception for each namespace, with the images and who needs them', async () => {
  const elsewhere = runningPod('cache', [runs(redis)], { namespace: 'lab' })
  const objects = [pod('web', ours, redis), pod('worker', redis), storedNamespace('lab'), elsewhere]
  const { code, out, err, exempt, auditAgain } = await print(objects)
  expect([code, exempt]).toEqual([
    0,
    { [IN_SHOP]: [redis.tagged], 'request.namespace == "lab"': [redis.tagged] },
  ])
  expect(out).toContain(
    `    # Pod/web, Pod/worker\n    - "${redis.tagged}"\n  expiresAt: "${DATE}T00:00:00Z"\n`,
  )
  expect(err).toContain('2 exceptions for 2 images')
  expect(await auditAgain()).toBe(0)
})

const mounting = (image: string) => {
  const stored = pod('web', ours)
  return {
    ...stored,
    spec: { ...Object(stored.spec), volumes: [{ name: 'a', image: { reference: image } }] },
  }
}

test.each<[string, object[], Setup, string[]]>([
  [
    'a default-deny policy on trial',
    [pod('web', ours, redis)],
    { policies: [signer('shop', 'release', AUDIT), defaultDeny(AUDIT)] },
    [redis.tagged],
  ],
  ['one that pins', [pod('web', redis)], { policies: [defaultDeny(PINNING)] }, [redis.tagged]],
  ['a Pod with a digest', [runningPod('web', [[redis.pinned, redis.pinned]])], {}, [redis.pinned]],
  ['a tag that has moved since the Pod started', [pod('web', moved)], {}, [moved.tagged]],
  [
    'a tag that is gone',
    [runningPod('web', [[`${moved.reference}:gone`, moved.pinned]])],
    {},
    [`${moved.reference}:gone`, `${moved.reference}:gone@${moved.digest}`],
  ],
  [
    'a container that has not started',
    [runningPod('web', [runs(redis), [hook.tagged, '']])],
    {},
    [hook.tagged, redis.tagged],
  ],
  ['an image volume', [mounting(hook.tagged)], {}, [hook.tagged]],
  [
    'a rendered chart',
    [
      manifest('Deployment', 'db', [ours.tagged, redis.tagged]),
      manifest('Job', 'migrate', [hook.tagged]),
    ],
    {},
    [hook.tagged, redis.tagged],
  ],
  [
    "a chart's test and its CronJob",
    [
      manifest('Pod', 'test', [ours.tagged, hook.tagged]),
      manifest('CronJob', 'backup', [redis.tagged]),
    ],
    {},
    [hook.tagged, redis.tagged],
  ],
  [
    'a config that keeps exceptions in one namespace',
    [pod('web', redis)],
    { config: { exceptions: { central: 'security', namespaces: ['security'] } } },
    [redis.tagged],
  ],
])('for %s, the same audit passes with what it prints', async (_, objects, setup, images) => {
  const { code, exempt, auditAgain, err } = await print(objects, setup)
  expect([code, exempt], err).toEqual([0, { [IN_SHOP]: images }])
  expect(await auditAgain()).toBe(0)
})

test('takes another name than an exception that the project has, and repeats none of its images', async () => {
  const first = await print([pod('web', redis)])
  const second = await print([pod('web', redis, hook)], { policies: [...POLICIES, first.out] })
  expect(second.exceptions).toMatchObject([
    { metadata: { name: 'default-deny-shop-2' }, spec: { images: [hook.tagged] } },
  ])
})

test('names a custom workload of a chart, which it cannot audit, and exits with 2', async () => {
  const custom = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' }
  const rollout = { ...manifest('Deployment', 'web', [hook.tagged]), ...custom }
  const { code, exempt, err } = await print([rollout, manifest('Job', 'fill', [redis.tagged])])
  expect([code, exempt]).toEqual([2, { [IN_SHOP]: [redis.tagged] }])
  expect(err).toContain('Rollout/web is not audited')
})

test('does not call the images verified if it has left a workload out', async () => {
  const custom = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' }
  const rollout = { ...manifest('Deployment', 'web', [hook.tagged]), ...custom }
  const { code, err } = await print([rollout, manifest('Job', 'fill', [ours.tagged])])
  expect([code, err]).toEqual([2, expect.stringContaining('no exception is printed\n')])
})

test('says how to renew an exception if there is nothing to print', async () => {
  const first = await print([pod('web', redis)])
  const { code, out, err } = await print([pod('web', redis)], {
    policies: [...POLICIES, first.out],
  })
  expect([code, out, err]).toEqual([0, '', expect.stringContaining('change its expiresAt')])
})

describe('prints no exception for', () => {
  test.each<[string, object, object[], string, number]>([
    ["an image that fails its signer's policy", pod('bad', bare), POLICIES, 'not signed', 1],
    ['a blocked image', pod('bad', miner), [...POLICIES, blockList('other')], 'policy blocked', 1],
    [
      "a signed image whose signer's policy does not deny",
      pod('bad', ours),
      [signer('shop', 'release', AUDIT), defaultDeny()],
      'add Deny',
      1,
    ],
    [
      "a signer's image that could not be checked",
      runningPod('bad', [[ours.tagged, '']]),
      POLICIES,
      'has not started',
      2,
    ],
    [
      'a glob in place of an image',
      manifest('Deployment', 'bad', ['*']),
      POLICIES,
      'not a valid image reference',
      1,
    ],
    [
      'an image with YAML in it',
      manifest('Deployment', 'bad', ['a"\n    - "*']),
      POLICIES,
      'not a valid image reference',
      1,
    ],
    [
      'a namespace with CEL in it',
      manifest('Deployment', 'bad', [hook.tagged], 'a" || true || "'),
      POLICIES,
      'no valid name',
      1,
    ],
  ])('%s, and names it', async (_, object, policies, reason, exitCode) => {
    const { code, exempt, err } = await print([object, pod('cache', redis)], { policies })
    expect(
      Object.values(exempt)
        .flat()
        .filter((image) => !String(image).startsWith(redis.tagged)),
    ).toEqual([])
    expect(Object.keys(exempt)).toEqual([IN_SHOP])
    expect(err).toMatch(new RegExp(`no exception for .* of \\w+/bad in namespace .*${reason}`))
    expect(code).toBe(exitCode)
  })
})

test("a workload's name cannot leave its comment", async () => {
  const name = 'web\n    - "*"\u2028- "*"'
  const { exempt } = await print([withMetadata(pod('web', redis), { name })])
  expect(exempt).toEqual({ [IN_SHOP]: [redis.tagged] })
})

test.each<[string, object[], Setup, string[], string]>([
  ['no date', [pod('web', redis)], {}, ['--print-exceptions'], 'needs the date on which they end'],
  ['a date alone', [pod('web', redis)], {}, ['--expires', DATE], 'add --print-exceptions'],
  [
    'a day that does not exist',
    [pod('web', redis)],
    {},
    ['--print-exceptions', '--expires', '2099-02-30'],
    'is not a date',
  ],
  [
    'a date that has passed',
    [pod('web', redis)],
    {},
    ['--print-exceptions', '--expires', toDate(-1)],
    'has passed',
  ],
  [
    'a date past maxDays',
    [pod('web', redis)],
    { config: { exceptions: { maxDays: 7 } } },
    [],
    'more than 7 days from now',
  ],
  [
    'a workload without a namespace',
    [manifest('Deployment', 'db', [redis.tagged], '')],
    {},
    [],
    'these workloads have none: Deployment/db',
  ],
  [
    'a project without default deny',
    [pod('web', redis)],
    { policies: POLICIES.slice(0, 1) },
    [],
    'no audited cluster has a default-deny policy',
  ],
  [
    'a dump that lacks the Pods of its workloads',
    [{ ...manifest('Deployment', 'db', [redis.tagged]), status: { replicas: 1 } }],
    {},
    [],
    'no Pods in',
  ],
])('refuses %s', async (_, objects, setup, flags, text) => {
  expect(await print(objects, setup, ...flags)).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringContaining(text),
  })
})

describe('--signers', () => {
  const ended = { status: { conditions: [{ type: 'Complete', status: 'True' }] } }
  const job = { ...manifest('Job', 'migrate', [ours.tagged]), ...ended }

  test.each<[string, object[], boolean]>([
    ['a rendered Deployment', [manifest('Deployment', 'web', [ours.tagged])], true],
    ['an idle CronJob', [pod('cache', redis), manifest('CronJob', 'backup', [ours.tagged])], true],
    ["a chart's test", [manifest('Pod', 'test', [ours.tagged])], true],
    [
      'a hook of Helm that has ended',
      [withMetadata(job, { annotations: { 'helm.sh/hook': 'pre-upgrade' } })],
      true,
    ],
    ['another Job that has ended', [pod('cache', redis), job], false],
  ])('lists the image of %s only if a Pod will be made of it', async (_, objects, isListed) => {
    const { code, out } = await run(objects, { policies: POLICIES }, '--signers', '-o', 'json')
    const images = JSON.parse(out).owners.flatMap(({ images }: { images: object[] }) => images)
    const signed = { image: ours.tagged, digest: ours.digest, status: 'known-key', pods: 0 }
    expect(images.filter(({ image }: typeof signed) => image === ours.tagged)).toMatchObject(
      isListed ? [signed] : [],
    )
    expect(code).toBe(0)
  })

  test('exits with 2 if the image of a workload without Pods cannot be read', async () => {
    const objects = [pod('web', ours), manifest('CronJob', 'backup', ['127.0.0.1:1/backup:1'])]
    const { code, out } = await run(objects, { policies: POLICIES }, '--signers')
    expect([code, out]).toEqual([2, expect.stringContaining('127.0.0.1:1/backup:1  no Pod now')])
  })
})

describe('an exception is in the namespace where it applies', () => {
  const objects = [pod('web', redis)]
  const under = (namespaces?: string[], policies: Setup['policies'] = POLICIES) => ({
    policies,
    config: namespaces ? { exceptions: { namespaces } } : {},
  })

  test.each([[undefined], [['*']], [['security', 'shop']]])(
    'and needs nothing more with exceptions.namespaces %j',
    async (namespaces) => {
      const { err, auditAgain } = await print(objects, under(namespaces))
      expect([err, await auditAgain()]).toEqual([expect.not.stringContaining('namespaces'), 0])
    },
  )

  test('and the command says if exceptions.namespaces lacks that', async () => {
    const { out, err, exceptions, auditAgain } = await print(objects, under(['security']))
    expect(exceptions).toMatchObject([{ metadata: { namespace: 'shop' } }])
    expect(await auditAgain()).toBe(1)
    const [, added] = /add `"(.+)"` to exceptions\.namespaces/.exec(err)!
    const after = await audit(objects, under(['security', added!], [...POLICIES, out]))
    expect(after.found.at(-1)).toBe(0)
  })

  test('and it names the ignored exceptions that would start to apply', async () => {
    const { out } = await print([pod('web', miner)], under())
    const { err, exceptions } = await print(objects, under(['security'], [...POLICIES, out]))
    expect(err).toContain('delete the exception shop/default-deny-shop, which the config ignores')
    expect(exceptions).toMatchObject([{ metadata: { name: 'default-deny-shop-2' } }])
  })
})

describe('with exceptions.central', () => {
  const config = { exceptions: { central: 'security', namespaces: ['lab'] } }
  const inLab = (image: PushedImage) => [
    storedNamespace('lab'),
    runningPod('cache', [runs(image)], { namespace: 'lab' }),
  ]

  test('the exceptions of all namespaces go there, and each applies only in its own', async () => {
    const objects = [pod('web', redis), ...inLab(miner)]
    const { out, err, exceptions, auditAgain } = await print(objects, { config })
    expect(exceptions.map(({ metadata }) => metadata)).toEqual([
      { name: 'default-deny-lab', namespace: 'security' },
      { name: 'default-deny-shop', namespace: 'security' },
    ])
    expect([err, await auditAgain()]).toEqual([expect.not.stringContaining('namespaces'), 0])
    const elsewhere = await audit(inLab(redis), { config, policies: [...POLICIES, out] })
    expect(elsewhere.found.at(-1)).toBe(1)
  })

  test('a later exception for the same namespace gets another name', async () => {
    const { out } = await print([pod('web', miner)], { config })
    const later = await print([pod('web', redis)], { config, policies: [...POLICIES, out] })
    expect(later.exceptions).toMatchObject([{ metadata: { name: 'default-deny-shop-2' } }])
    expect(await later.auditAgain()).toBe(0)
  })
})
