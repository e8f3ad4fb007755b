import { existsSync } from 'node:fs'
import { symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { attest } from '#cli/emulators/publish/sign.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { SCAN } from '#test/fakes/scans.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { BY_RSA, pushSigned, UNLOGGED } from '#test/fakes/vendors.ts'
import { createProject, DENYING, follow, KEY } from './printed.ts'
import { folder, registry, useVendors, verify } from './vendors.ts'

useVendors()

const NEW_KEY = ['--key', 'rsa.pub']
const images = (glob: string) => ['--images', `${registry.host}/${glob}`]
/** The vendor's policy, a release with its key, and one with its next key. */
let [printed, older, newer, newerDigest] = ['', '', '', '']

beforeAll(async () => {
  older = await pushSigned(registry, UNLOGGED)
  newer = await pushSigned(registry, BY_RSA)
  newerDigest = JSON.parse((await verify(newer, [...NEW_KEY, '-o', 'json'])).out).digest
  printed = (await (await createProject()).run(older, [...KEY, '--print-policy'])).out
})

/** A project with the vendor's policy in `file`, and these other policies. */
async function createWith(others: readonly string[], text = printed) {
  const project = await createProject([...DENYING, ...others])
  await writeFile(project.file, text)
  const second = path.join(project.policies, 'second.yaml')
  return { ...project, second, printingSecond: ['--print-policy', '--output-file', second] }
}

/** A copy of the vendor's policy with the name `other`, and with these members in its spec. */
function copy(spec: object = {}): string {
  const policy = parse(printed)
  return JSON.stringify({
    ...policy,
    metadata: { name: 'other' },
    spec: { ...policy.spec, ...spec },
  })
}

const withGlob = (glob: string) => printed.replace('acme/shop:*', glob)

describe('a new signer, beside another policy for the image', () => {
  test.each<[string, () => string]>([
    ['denies', copy],
    ['is on trial', () => copy({ validationActions: ['Audit'] })],
    [
      'selects some namespaces',
      () => {
        const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'prod' } }
        const { matchConstraints } = parse(printed).spec
        return copy({ matchConstraints: { ...matchConstraints, namespaceSelector } })
      },
    ],
    [
      'has an exception',
      () =>
        `${copy()}\n---\n${JSON.stringify({
          apiVersion: 'policies.kyverno.io/v1',
          kind: 'PolicyException',
          metadata: { name: 'all', namespace: 'default' },
          spec: {
            policyRefs: [{ name: 'other', kind: 'ImageValidatingPolicy' }],
            matchConditions: [{ name: 'own', expression: 'request.namespace == "default"' }],
          },
        })}`,
    ],
  ])(
    "is refused if that is a signer's policy which %s, and rejects the image",
    async (_, other) => {
      const { run, file, read } = await createWith([other()])
      const { code, err } = await run(newer, [...NEW_KEY, '--add-to', file])
      expect([code, await read()], err).toEqual([2, printed])
      expect(err).toContain('would not pass policy other')
    },
  )

  const scan = () =>
    copy({
      attestations: [{ name: 'scan', intoto: { type: SCAN } }],
      variables: [],
      validations: [
        {
          expression:
            'images.containers.all(image, verifyAttestationSignatures(image, attestations.scan, [attestors.publisher]) > 0)',
        },
      ],
    })
  const [FAILS, UNKNOWN] = [
    /the image fails policy other/,
    /policy other .* could not be evaluated/,
  ]

  test.each<[string, () => string, string[], RegExp]>([
    ['blocks it', () => JSON.stringify(printedBlock([newerDigest], [], 'other')), [], FAILS],
    ['requires a scan', scan, [], FAILS],
    ['rejects it under --require-both', copy, ['--require-both'], FAILS],
    [
      'rejects it in other Pods',
      () => copy({ matchConditions: [{ name: 'a', expression: 'request.namespace == "prod"' }] }),
      [],
      /fails policy other in a Pod that meets its match conditions/,
    ],
    [
      'reads the Pod',
      () => copy({ variables: [], validations: [{ expression: 'has(object.metadata.labels)' }] }),
      [],
      UNKNOWN,
    ],
    [
      'cannot read its signatures',
      () => {
        registry.failures.add({ kind: 'status', status: 400 }, { on: /\/store\// })
        const [attestor] = parse(printed).spec.attestors
        attestor.cosign.source = { repository: `${registry.host}/store` }
        return copy({ attestors: [attestor] })
      },
      [],
      UNKNOWN,
    ],
  ])('is added with a warning if that policy %s', async (_, other, flags, warning) => {
    const { run, file, read } = await createWith([other()])
    const { code, err } = await run(newer, [...NEW_KEY, '--add-to', file, ...flags])
    expect([code, err]).toEqual([0, expect.stringMatching(warning)])
    expect(await read()).not.toBe(printed)
  })

  test('is refused in a second run too, when its own policy has it already', async () => {
    const { run, file } = await createWith([copy()])
    await run(newer, [...NEW_KEY, '--add-to', file, '--require-both'])
    const { code, err } = await run(newer, [...NEW_KEY, '--add-to', file])
    expect([code, err]).toEqual([2, expect.stringContaining('would not pass policy other')])
  })

  test('gets a first policy with a warning if the image is blocked', async () => {
    const block = JSON.stringify(printedBlock([newerDigest], [], 'other'))
    const { run, printing } = await createProject([...DENYING, block])
    const { code, err } = await run(newer, [...NEW_KEY, ...printing])
    expect([code, err]).toEqual([0, expect.stringMatching(FAILS)])
  })
})

test("a namespace's own policy for the image is named", async () => {
  const metadata = { name: 'own', namespace: 'shop' }
  const own = { ...JSON.parse(copy()), kind: 'NamespacedImageValidatingPolicy', metadata }
  const { run, printing } = await createProject([...DENYING, JSON.stringify(own)])
  const { code, err } = await run(newer, [...NEW_KEY, ...printing])
  expect([code, err]).toEqual([0, expect.stringMatching(/in namespace shop, .* policy own\b/)])
})

describe('a second policy for the same signer', () => {
  test('is not written into the project, by any path', async () => {
    const { run, policies, file, second, printingSecond, read } = await createWith([])
    const link = `${policies}-link`
    await symlink(policies, link)
    const refused = [
      await run(older, [...KEY, ...printingSecond]),
      await run(older, [...KEY, '--print-policy', '--output-file', path.join(link, 'second.yaml')]),
      await run(older, [...KEY, '--print-policy'], { isOutputTo: (each) => each === file }),
    ]
    expect(refused).toMatchObject(Array(3).fill({ code: 2, out: '' }))
    expect((await follow(refused[0]!.err)).err).toContain('already trusts')
    expect([existsSync(second), await read()]).toEqual([false, printed])
  })

  test('is printed to compare it, and written with --require-both', async () => {
    const { run, printingSecond } = await createWith([])
    const { out, err } = await run(older, [...KEY, '--print-policy'])
    expect(parse(out).metadata.name).toBe('signed-acme-shop-2')
    expect(err).toMatch(/policy signed-acme-shop already trusts .* --add-to/)
    for (const flags of [
      ['--print-policy', '--output-file', path.join(folder, 'compared.yaml')],
      [...printingSecond, '--require-both'],
    ])
      expect((await run(older, [...KEY, ...flags])).code).toBe(0)
  })

  test('gives way to a line that widens the first, if their globs cross', async () => {
    const { run, printingSecond, admits } = await createWith([], withGlob('acme/*:0.*'))
    const { code, err } = await run(older, [...KEY, ...printingSecond])
    expect(code, err).toBe(2)
    await follow(err)
    expect(await admits(older, newer)).toEqual([true, false])
  })

  test('does not come from --add-to either', async () => {
    const other = withGlob('acme/db:*').replace('signed-acme-shop', 'other')
    const { run, file, read } = await createWith([other])
    const { code, err } = await run(older, [...KEY, '--add-to', file, ...images('acme/*')])
    expect([code, await read()], err).toEqual([2, printed])
    expect(err).toContain('policy other already trusts')
  })
})

describe("globs that cross those of another signer's policy", () => {
  test('get no policy, and the refusal names an image of both', async () => {
    const { run } = await createWith([], withGlob('acme/*:0.*'))
    expect(await run(newer, [...NEW_KEY, '--print-policy'])).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(/such as \S+\/acme\/shop:0\..* both signatures/),
    })
  })

  test('get no second policy in its file', async () => {
    const { run, file, read } = await createWith([], withGlob('acme/*:1.*'))
    await run(newer, [...NEW_KEY, '--add-to', file, ...images('acme/*:1.*')])
    const text = await read()
    const { code, err } = await run(newer, [...NEW_KEY, '--add-to', file, ...images('acme/shop:*')])
    expect([code, await read()], err).toEqual([2, text])
    expect(err).toContain('nor lose their own')
  })
})

describe('a line with a digest, of a vendor that attests each platform', () => {
  const FLAGS = [...KEY, '--type', PROVENANCE]
  let [name, index, platform] = ['', '', '']

  beforeAll(async () => {
    const target = { url: registry.url, repository: 'acme/operator' }
    name = `${registry.host}/${target.repository}`
    const pushed = await pushMultiArchImage(target, { text: '1', tag: '1' })
    await pushMultiArchImage(target, { text: '2', tag: 'moved' })
    for (const descriptor of Object.values(pushed.platforms)) {
      const statement = { predicateType: PROVENANCE, predicate: {}, layout: 'dsse' } as const
      await attest(target, { descriptor, reference: name }, UNLOGGED.signer, statement)
    }
    index = pushed.index.digest
    platform = pushed.platforms.amd64.digest
  })

  test("is verified by its tag if that lists the platform's digest", async () => {
    const { run, printing, admits } = await createProject()
    const { code, err } = await run(`${name}:1@${platform}`, [...FLAGS, ...printing])
    expect([code, err]).toEqual([0, expect.stringContaining('is an index that lists this digest')])
    expect(await admits(`${name}:1`, `${name}@${platform}`, `${name}:moved`)).toEqual([
      true,
      true,
      false,
    ])
  })

  test.each<[string, () => string, string | undefined]>([
    ["a platform's digest alone", () => `@${platform}`, "with the release's tag"],
    ['a tag that has moved', () => `:moved@${platform}`, 'without the digest'],
    ['a tag that cannot be read', () => `:gone@${platform}`, 'without the digest'],
    ["the index's digest", () => `@${index}`, undefined],
  ])('is verified as written if it has %s', async (_, version, advice) => {
    const { run } = await createProject()
    const { code, err } = await run(name + version(), [...FLAGS, '--print-policy'])
    const [warning] = /Pods that name the index may fail.*/.exec(err) ?? []
    expect([code, warning], err).toEqual([0, advice && expect.stringContaining(advice)])
  })

  test('is verified as written if it asks for no policy', async () => {
    const { out } = await verify(`${name}:1@${platform}`, [...FLAGS, '-o', 'json'])
    expect(JSON.parse(out)).toMatchObject({ verdict: 'verified', digest: platform })
  })
})
