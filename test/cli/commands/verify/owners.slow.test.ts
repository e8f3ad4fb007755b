import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { extension } from '#cli/emulators/x509.ts'
import { countersign } from '#test/cli/harness.ts'
import type { SigningRun } from '#test/fakes/signers.ts'
import { byRun, pushSigned, sigstore, UNLOGGED, WORKFLOWS } from '#test/fakes/vendors.ts'
import { testVariants } from '#test/runner/variants.ts'
import { createProject, KEY, matching, print } from './printed.ts'
import { registry, TRUSTED, useVendors } from './vendors.ts'

useVendors()

const VENDOR = { ownerId: '1001', ref: 'refs/heads/main' }
const SUCCESSOR = { ...VENDOR, ownerId: '2002' }
const REUSABLE = 'https://github.com/tools/ci/.github/workflows/sign.yml@refs/tags/v3'
const NAMED = ['--certificate-github-workflow-repository', 'acme/shop']
const CHANGED_HANDS = /name github.com\/acme has changed hands.* 1001\b.* 2002\b/

const push = (run: SigningRun, repository?: string) => pushSigned(registry, byRun(run), repository)
const workflow = (file: string) => matching(`^${WORKFLOWS}/${file}@refs/heads/main$`)
const images = (glob: string) => ['--images', `${registry.host}/${glob}`]
const RELEASE = workflow('release.yml')

testVariants<[string, string[], SigningRun]>([
  ['a workflow', RELEASE, {}],
  ['an organization', matching(String.raw`^https://github\.com/acme/.*$`), {}],
  [
    'a reusable workflow and its caller',
    [...matching(`^${REUSABLE}$`), ...NAMED],
    { reusable: REUSABLE },
  ],
])(
  "the policy for %s denies the next owner of the vendor's name, and --add-to refuses it",
  async (_, flags, more) => {
    const { run, file, text, read, admits } = await print(await push({ ...VENDOR, ...more }), flags)
    const taken = await push({ ...SUCCESSOR, ...more })
    expect(await admits(await push({ ...VENDOR, ...more }), taken)).toEqual([true, false])
    const { code, err } = await run(taken, [...flags, '--add-to', file])
    expect([code, err, await read()]).toEqual([2, expect.stringMatching(CHANGED_HANDS), text])
  },
)

const GITLAB = 'https://gitlab.com'
const toPipeline = (group: string) => `${GITLAB}/${group}/shop//.gitlab-ci.yml@refs/heads/main`

function pushFromGitLab(id: string, group = 'acme') {
  const extra = Object.entries({ 16: `${GITLAB}/${group}`, 17: id }).map(([number, value]) =>
    extension(`1.3.6.1.4.1.57264.1.${number}`, der.utf8String(value)),
  )
  const leaf = { names: { uri: [toPipeline(group)] }, issuer: GITLAB, extra }
  return pushSigned(registry, { signer: keylessSigner(sigstore, { leaf }) })
}

const onGitLab = (flag: string) => [flag, '--certificate-oidc-issuer', GITLAB, ...TRUSTED]
const GROUP = onGitLab(String.raw`--certificate-identity-regexp=^https://gitlab\.com/acme/.+$`)

test.each([
  ['a pipeline', onGitLab(`--certificate-identity=${toPipeline('acme')}`)],
  ['a group', GROUP],
])(
  "the policy for %s on GitLab denies the name's next owner, and --add-to refuses it",
  async (_, flags) => {
    const { run, file, text, read, admits } = await print(await pushFromGitLab('1001'), flags)
    const taken = await pushFromGitLab('2002')
    expect(await admits(await pushFromGitLab('1001'), taken)).toEqual([true, false])
    const { code, err } = await run(taken, [...flags, '--add-to', file])
    expect([code, await read()]).toEqual([2, text])
    expect(err).toContain('the name gitlab.com/acme has changed hands')
  },
)

test('a subgroup on GitLab is added as any new signer', async () => {
  const { run, file, err, admits } = await print(await pushFromGitLab('1001'), GROUP)
  expect(err).toContain(`directly in ${GITLAB}/acme,`)
  const below = await pushFromGitLab('1002', 'acme/tools')
  await run(below, [...GROUP, '--add-to', file])
  expect(await admits(below, await pushFromGitLab('2002', 'acme/tools'))).toEqual([true, false])
})

test('the next owner gets no policy by another workflow, image or spelling either', async () => {
  const { run, file, text, read } = await print(await push(VENDOR), RELEASE)
  const [shop, db] = [await push(SUCCESSOR), await push(SUCCESSOR, 'acme/db')]
  const capital = matching('^https://github.com/Acme/shop/.*$')
  const lines: [string, string[]][] = [
    [await push({ ...SUCCESSOR, file: 'b.yml' }), [...workflow('b.yml'), '--add-to', file]],
    [await push({ ...SUCCESSOR, repository: 'Acme/shop' }), [...capital, '--add-to', file]],
    [db, [...RELEASE, '--add-to', file, ...images('acme/db:*')]],
    [db, [...RELEASE, '--print-policy']],
    [shop, [...RELEASE, '--print-policy']],
  ]
  for (const [image, flags] of lines)
    expect(await run(image, flags)).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(CHANGED_HANDS),
    })
  const unnamed = await run(db, ['--add-to', file, ...images('acme/db:*')])
  expect([unnamed.code, unnamed.err]).toEqual([1, expect.stringContaining('changed hands')])
  expect(await read()).toBe(text)
})

test('a vendor that moves to another name is added as any new signer', async () => {
  const { run, file, admits } = await print(await push(VENDOR), RELEASE)
  const moved = await push({ ...SUCCESSOR, repository: 'acme-inc/shop' })
  await run(moved, [...matching('^https://github.com/acme-inc/shop/.*$'), '--add-to', file])
  expect(await admits(moved, await push(VENDOR), await push(SUCCESSOR))).toEqual([
    true,
    true,
    false,
  ])
})

test('no policy is printed for an image that two accounts of one name have signed', async () => {
  const image = await pushSigned(registry, { ...byRun(SUCCESSOR), also: byRun(VENDOR).signer })
  const ran = await (await createProject()).run(image, [...RELEASE, '--print-policy'])
  expect(ran).toEqual({ code: 2, out: '', err: expect.stringMatching(CHANGED_HANDS) })
})

test('a certificate without the number gives a policy without it, and a warning', async () => {
  const { text, err } = await print(await push({ ...VENDOR, isOld: true }), RELEASE)
  expect(text).not.toContain('OwnerIdentifier')
  expect(err).toContain('by name alone')
})

test('a certificate without the number does not open a policy that has it', async () => {
  const { run, file, text, read } = await print(await push(VENDOR), RELEASE)
  const { code, err } = await run(await push({ ...VENDOR, isOld: true }), [
    ...RELEASE,
    '--add-to',
    file,
  ])
  expect([code, err, await read()]).toEqual([2, expect.stringContaining('too old'), text])
})

/** A project with the policy as 0.9.0 printed it, which differs only in the number. */
async function printEarlier() {
  const project = await print(await push(VENDOR), RELEASE)
  const text = project.text.replaceAll(/sourceRepositoryOwnerIdentifier: "1001"(, |\n *)/g, '')
  await writeFile(project.file, text)
  return { ...project, text }
}

test('--add-to knows its signer in a policy without the number, and gives the number to a new signer', async () => {
  const { run, file, text, read, admits, lint } = await printEarlier()
  const same = await run(await push(VENDOR), [...RELEASE, '--add-to', file])
  expect(same.err).toMatch(/already trusts.*add sourceRepositoryOwnerIdentifier: "1001"/s)
  expect([same.code, await read()]).toEqual([0, text])

  const db = await push(VENDOR, 'acme/db')
  await run(db, [...RELEASE, '--add-to', file, ...images('acme/db:*')])
  expect((await read()).replace(/.*acme\/db:\*.*\n/, '')).toBe(text)

  const next = await push({ ...VENDOR, file: 'b.yml' })
  await run(next, [
    ...workflow('b.yml'),
    '--add-to',
    file,
    ...images('acme/shop:*'),
    ...images('acme/db:*'),
  ])
  await lint()
  expect(await admits(db, next, await push({ ...SUCCESSOR, file: 'b.yml' }))).toEqual([
    true,
    true,
    false,
  ])
})

test('a signer that is copied out of a policy without the number gets it', async () => {
  const { run, file, admits } = await printEarlier()
  await run(await pushSigned(registry, UNLOGGED), [...KEY, '--add-to', file])
  const [db, taken] = [await push(VENDOR, 'acme/db'), await push(SUCCESSOR, 'acme/db')]
  await run(db, ['--add-to', file, ...images('acme/db:*')])
  expect(await admits(db, taken)).toEqual([true, false])
  const ran = await run(await push(SUCCESSOR), ['--add-to', file, ...images('acme/web:*')])
  expect([ran.code, ran.err]).toEqual([2, expect.stringMatching(CHANGED_HANDS)])
})

test("a gap that lint finds in the project's policy stops neither --add-to nor --print-policy", async () => {
  const { run, file, text, config } = await print(await push(VENDOR), RELEASE)
  await writeFile(file, text.replace(/ *buildTrigger: push\n/, ''))
  const lint = () => countersign(['lint', '--strict', '--config', config])
  expect(await lint()).toMatchObject({ code: 1, out: expect.stringContaining('Add buildTrigger') })
  const added = await run(await push({ ...VENDOR, file: 'b.yml' }), [
    ...workflow('b.yml'),
    '--add-to',
    file,
  ])
  const printed = await run(await push(VENDOR, 'acme/db'), [...RELEASE, '--print-policy'])
  expect([added.code, printed.code], added.err + printed.err).toEqual([0, 0])
})
