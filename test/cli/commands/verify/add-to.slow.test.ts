import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import {
  BY_RSA,
  byRun,
  pushSigned,
  type Signing,
  UNLOGGED,
  WORKFLOWS,
} from '#test/fakes/vendors.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { createProject, DENYING, follow, KEY, matching, print, pushAttested } from './printed.ts'
import { registry, useVendors } from './vendors.ts'

useVendors()

const push = (signing: Signing, repository?: string) => pushSigned(registry, signing, repository)
const images = (glob: string) => ['--images', `${registry.host}/${glob}`]
const byFile = (file: string) => byRun({ file, ref: 'refs/heads/main' })
const workflow = (file: string) => matching(`^${WORKFLOWS}/${file}@refs/heads/main$`)
const NEW_KEY = ['--key', 'rsa.pub']
const VERDICT = 'https://slsa.dev/verification_summary/v1'

const SIGNERS = {
  'a key': [KEY, () => push(UNLOGGED)],
  'a new key': [NEW_KEY, () => push(BY_RSA)],
  'a workflow': [workflow('a.yml'), () => push(byFile('a.yml'))],
  'a new workflow': [workflow('b.yml'), () => push(byFile('b.yml'))],
  provenance: [
    [...workflow('b.yml'), '--type', PROVENANCE],
    () => pushAttested(byFile('b.yml'), PROVENANCE),
  ],
  'a verdict': [
    [...KEY, '--type', VERDICT],
    () => pushAttested(UNLOGGED, VERDICT, { verificationResult: 'PASSED' }),
  ],
} as const

testVariants<[keyof typeof SIGNERS, keyof typeof SIGNERS]>(
  [
    ['a key', 'a new key'],
    ['a workflow', 'a new workflow'],
    ['a key', 'provenance'],
    ['a new workflow', 'provenance'],
    ['a verdict', 'provenance'],
    ['provenance', 'a key'],
  ],
  oneIn(3),
)(
  'after %s, no second policy is printed for %s, and the advised line lets either pass',
  async (before, after) => {
    const [[oldFlags, pushOld], [newFlags, pushNew]] = [SIGNERS[before], SIGNERS[after]]
    const { run, policies, admits, lint, read } = await print(await pushOld(), oldFlags)
    const second = path.join(policies, 'second.yaml')
    const { code, err } = await run(await pushNew(), [
      ...newFlags,
      '--print-policy',
      '--output-file',
      second,
    ])
    expect([code, existsSync(second)], err).toEqual([2, false])
    await follow(err)
    await lint()
    const failed = await pushAttested(UNLOGGED, VERDICT, { verificationResult: 'FAILED' })
    expect(
      await admits(await pushOld(), await pushNew(), await push(byFile('c.yml')), failed),
    ).toEqual([true, true, false, false])
    const text = await read()
    expect((await follow(err)).err).toContain('already trusts')
    expect(await read()).toBe(text)
  },
)

test('an image with both signatures gets a second policy only with --require-both', async () => {
  const both = await push({ ...BY_RSA, also: UNLOGGED.signer })
  const { run, policies, admits } = await print(both, KEY)
  const flags = [...NEW_KEY, '--print-policy', '--output-file', path.join(policies, 'second.yaml')]
  expect((await run(both, flags)).code).toBe(2)
  expect((await run(both, [...flags, '--require-both'])).code).toBe(0)
  expect(await admits(both, await push(BY_RSA), await push(UNLOGGED))).toEqual([true, false, false])
})

const renamed = (text: string) =>
  text.replace('signed-acme-shop', 'other').replace('acme/shop:*', 'acme/other:*')

testVariants<[string, (text: string) => string]>(
  [
    [
      'comments',
      (text) =>
        text.replaceAll(
          /^( *)(attestors:|variables:|- glob.*|expression: >-)$/gm,
          '$1# Before.\n$& # Behind.',
        ),
    ],
    ['Windows line ends and a byte order mark', (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
    ['a space after its condition', (text) => text.replace('== 0)', '== 0) ')],
    ['other documents', (text) => `${renamed(text)}---\n${text}---\n# The end.`],
    [
      'lists that are not indented',
      (text) => stringify(parse(text), { indentSeq: false, lineWidth: 0 }),
    ],
  ],
  oneIn(3),
)('a file with %s keeps every line but that of its condition', async (_, edit) => {
  const { run, file, text, read, admits } = await print(await push(UNLOGGED), KEY)
  await writeFile(file, edit(text))
  const image = await push(BY_RSA)
  const { code, err } = await run(image, [...NEW_KEY, '--add-to', file])
  expect(code, err).toBe(0)
  const kept = edit(text)
    .split('\n')
    .filter((line) => !/verifyImageSignatures|\|-$/.test(line))
  expect((await read()).split('\n')).toEqual(expect.arrayContaining(kept))
  expect(await admits(image)).toEqual([true])
})

testVariants<[string, (text: string) => string, string]>(
  [
    [
      'needs two signatures',
      (text) => text.replace(']) == 0', ']) < 2'),
      'other variables or validations',
    ],
    [
      'has another validation',
      (text) => `${text}    - expression: "true"\n`,
      'other variables or validations',
    ],
    [
      'is a block list',
      (text) => text.replace(']) == 0', ']) > 0'),
      'no cluster-wide policy that names a signer',
    ],
    [
      'matches by an expression',
      (text) => text.replace(/- glob.*/, '- expression: ref.contains("acme")'),
      'by globs alone',
    ],
    ['is JSON', (text) => JSON.stringify(parse(text)), 'block style'],
    ['matches other images only', renamed, 'Print a new policy'],
    [
      'is there twice',
      (text) => `${text}---\n${text.replace('signed-acme-shop', 'b')}`,
      'all match the image',
    ],
    [
      'covers the organization',
      (text) => text.replace('acme/shop:*', 'acme/*'),
      'would gain images',
    ],
    [
      'covers longer names',
      (text) => text.replace('acme/shop:*', 'acme/shop*'),
      'would gain images',
    ],
    [
      'covers another repository',
      (text) => text.replace(/ *- glob.*\n/, (line) => line + renamed(line)),
      "delete '",
    ],
  ],
  oneIn(3),
)('a policy that %s is not changed', async (_, edit, said) => {
  const { run, file, printing, read } = await createProject()
  await run(await push(UNLOGGED), [...KEY, ...printing])
  const text = edit(await read())
  await writeFile(file, text)
  const ran = await run(await push(BY_RSA), [...NEW_KEY, '--add-to', file])
  expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(said) })
  expect(await read()).toBe(text)
})

test.each([
  ['another signer', NEW_KEY, 'rejected'],
  ['another signer', [], 'rejected'],
  ['a registry that fails', NEW_KEY, 'could not tell'],
  ['a registry that fails', [], 'could not tell'],
])('for %s and the flags %j, nothing is changed', async (name, flags, said) => {
  const { run, file, text, read } = await print(await push(UNLOGGED), KEY)
  const image = await push(byRun(), 'acme/db')
  if (name.includes('registry')) registry.failures.add({ kind: 'status', status: 400 })
  const ran = await run(image, [...flags, '--add-to', file, ...images('acme/*')])
  expect(ran).toEqual({ code: 1, out: '', err: expect.stringContaining(said) })
  expect(await read()).toBe(text)
})

test("a vendor does not get into the company's policy, and is trusted once its images are taken out", async () => {
  const own = DENYING[0]!.replace('own.example.com/*', `${registry.host}/*`)
  const { run, policies, printing, admits } = await createProject([own, DENYING[1]!])
  const [image, file] = [await push(UNLOGGED), path.join(policies, '0.yaml')]
  for (const flags of [printing, ['--add-to', file]]) {
    const { code, err } = await run(image, [...KEY, ...flags])
    expect([code, err]).toEqual([2, expect.stringContaining(`replace '${registry.host}/*' with`)])
    expect(err).not.toMatch(/^ {2}countersign/m)
  }
  expect(await readFile(file, 'utf8')).toBe(own)
  await writeFile(file, own.replace(`${registry.host}/*`, `${registry.host}/own/*`))
  await run(image, [...KEY, ...printing])
  expect(await admits(image, await push(UNLOGGED, 'own/web'))).toEqual([true, false])
})

test(
  "a new key gets all images of a vendor's policy if the line names them",
  FULL_ONLY,
  async () => {
    const { run, file, admits } = await print(await push(UNLOGGED), [...KEY, ...images('acme/*')])
    await follow((await run(await push(BY_RSA), [...NEW_KEY, '--add-to', file])).err)
    expect(await admits(await push(BY_RSA, 'acme/db'), await push(UNLOGGED, 'acme/db'))).toEqual([
      true,
      true,
    ])
  },
)

testVariants<[string, string[], string[], Signing]>([
  ['its key', KEY, KEY, UNLOGGED],
  ['no signer', workflow('a.yml'), [], byFile('a.yml')],
])('a line with --images and %s extends the policy by a glob', async (_, first, flags, signing) => {
  const { run, file, text, read, admits } = await print(await push(signing), first)
  const image = await push(signing, 'acme/db')
  expect((await run(image, [...flags, '--add-to', file, ...images('acme/db:*')])).code).toBe(0)
  expect((await read()).replace(/.*acme\/db:\*.*\n/, '')).toBe(text)
  expect(
    await admits(image, await push(signing, 'acme/web'), await push(BY_RSA, 'acme/db')),
  ).toEqual([true, false, false])
})

test('more images for one signer give the other signers of its policy nothing', async () => {
  const { run, file, admits, lint } = await print(await push(UNLOGGED), KEY)
  const flags = [...NEW_KEY, '--add-to', file, ...images('acme/*')]
  expect((await run(await push(BY_RSA), flags)).err).toContain('still covers only')
  const image = await push(BY_RSA, 'acme/db')
  await follow((await run(image, flags)).err)
  await lint()
  expect(await admits(image, await push(UNLOGGED), await push(UNLOGGED, 'acme/db'))).toEqual([
    true,
    true,
    false,
  ])
})

test("the vendor's own line does not add a stranger who has called its workflow", async () => {
  const flags = workflow('a.yml')
  const { run, file, text, read } = await print(await push(byFile('a.yml')), flags)
  const image = await push(
    byRun({ repository: 'evil/x', reusable: `${WORKFLOWS}/a.yml@refs/heads/main` }),
  )
  const { code, err } = await run(image, [...flags, '--add-to', file])
  expect([code, err, await read()]).toEqual([2, expect.stringContaining('a run in evil/x'), text])
})

test("more images get the line's identity, and not the policy's wider one", async () => {
  const { run, file, admits } = await print(await push(byFile('a.yml')), workflow('.+'))
  const image = await push(byFile('a.yml'), 'acme/db')
  await run(image, [...workflow('a.yml'), '--add-to', file, ...images('acme/db:*')])
  expect(await admits(image, await push(byFile('b.yml'), 'acme/db'))).toEqual([true, false])
})

test.each([
  ['one of its two signers', 'acme/shop', 'already trusts'],
  ['globs around it', 'acme/db', 'some of the images'],
])(
  "no policy for %s is printed, which would deny a policy's images",
  async (_, repository, said) => {
    const { run, file } = await print(await push(UNLOGGED), KEY)
    await run(await push(BY_RSA), [...NEW_KEY, '--add-to', file])
    const ran = await run(await push(BY_RSA, repository), [
      ...NEW_KEY,
      '--print-policy',
      ...images('acme/*'),
    ])
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(said) })
  },
)

test('a copy that the config names later is added for all signers', FULL_ONLY, async () => {
  const { run, file, addCopy, admits } = await print(await push(UNLOGGED), KEY)
  await run(await push(BY_RSA), [...NEW_KEY, '--add-to', file])
  await addCopy()
  const image = await push(UNLOGGED, 'copy/shop')
  await run(image, [...KEY, '--add-to', file])
  expect(await admits(image, await push(BY_RSA, 'copy/shop'))).toEqual([true, true])
})

test('the guide shows the real output', FULL_ONLY, async () => {
  const { run, file, policies } = await print(await push(UNLOGGED), KEY)
  const { err } = await run(await push(BY_RSA), [...NEW_KEY, '--add-to', file])
  const shown = blockUnder(readPage('docs/guides/verifying.md'), 'Add a signer to a policy').output!
  expect(err.replaceAll(file, 'policies/acme.yaml').replaceAll(policies, 'policies')).toMatch(shown)
})
