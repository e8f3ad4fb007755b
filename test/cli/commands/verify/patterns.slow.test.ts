import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { advisePattern, findFlaw } from '#cli/commands/verify/policy/pattern.ts'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { readAdvisedLine } from '#test/fakes/advised-line.ts'
import { ACTIONS } from '#test/fakes/github.ts'
import {
  byRun,
  GOOGLE,
  pushSigned,
  sigstore,
  VENDOR_LINES,
  WORKFLOWS,
} from '#test/fakes/vendors.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { listSeeds } from '#test/runner/random.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { drawPattern } from './drawn-patterns.ts'
import { createProject, follow, PATTERN, print } from './printed.ts'
import { registry, TRUSTED, useVendors } from './vendors.ts'

useVendors()

const UNKNOWN = 'https://id.test'
const BUILD = 'https://ci.test/acme/build'
const RELEASE = `${WORKFLOWS}/release.yml@refs/tags/v1.0.0`
const ADDRESS = 'builds@acme.example'
const NARROWER = "narrower than the vendor's"

function pushAs(issuer: string, ...identities: string[]) {
  const names = identities[0]?.includes('://') ? { uri: identities } : { email: identities }
  return pushSigned(registry, { signer: keylessSigner(sigstore, { leaf: { names, issuer } }) })
}

const toFlags = (issuer: string, pattern: string) => [
  ...[`${PATTERN}=${pattern}`, '--certificate-oidc-issuer', issuer],
  ...TRUSTED,
]

const readIdentity = (policy: string) =>
  parse(policy).spec.attestors[0].cosign.keyless.identities[0]

test(
  'no pattern that is accepted or advised matches a stranger, and each matches the signer',
  FULL_ONLY,
  () => {
    const counts = { accepted: 0, completed: 0, narrowed: 0 }
    for (const seed of listSeeds(600)) {
      const { issuer, identity, pattern, strangers } = drawPattern(seed)
      const signed = { issuer, identity, hasRepository: false, hasOwnRoots: false }
      const advice = findFlaw(pattern, signed) ? advisePattern(pattern, signed) : undefined
      const final = advice?.pattern ?? pattern
      const regex = compileRegex(final)
      expect(
        [findFlaw(final, signed), [identity, ...strangers].filter((each) => regex.test(each))],
        `seed ${seed}: ${pattern} gives ${final}`,
      ).toEqual([undefined, [identity]])
      counts[advice ? (advice.dropped.length > 0 ? 'narrowed' : 'completed') : 'accepted']++
    }
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(20)
  },
)

testVariants(listSeeds(12), oneIn(12))(
  'the drawn line %i, or the one that is advised for it, gives a policy without strangers',
  async (seed) => {
    const { issuer, identity, pattern, strangers } = drawPattern(seed)
    const { run } = await createProject()
    const image = await pushAs(issuer, identity)
    const first = await run(image, [...toFlags(issuer, pattern), '--print-policy'])
    const { out } = first.code === 0 ? first : await follow(first.err)
    const regex = compileRegex(readIdentity(out).subjectRegExp)
    expect([identity, ...strangers].filter((each) => regex.test(each))).toEqual([identity])
  },
)

const ONLY_BUILD = String.raw`^https://ci\.test/acme/build$`
const ONLY_ADDRESS = String.raw`^builds@acme\.example$`

// biome-ignore format: one row per line
test.each<[string, string, string, string, boolean]>([
  ['https://ci.test/.*', UNKNOWN, BUILD, ONLY_BUILD, true],
  [String.raw`^https://ci\.test/[a-z]+/build$`, UNKNOWN, BUILD, ONLY_BUILD, true],
  [String.raw`^https://ci\.test/acme.*$`, UNKNOWN, BUILD, ONLY_BUILD, true],
  [String.raw`^https://ci\.test/ac.e/.*$`, UNKNOWN, BUILD, ONLY_BUILD, true],
  ['ci.test/acme', UNKNOWN, BUILD, '^https://ci.test/acme/.*$', false],
  ['^builds@.+$', UNKNOWN, ADDRESS, ONLY_ADDRESS, true],
  [String.raw`.*\.tenants\.example$`, GOOGLE, 'ci@acme.tenants.example', String.raw`^ci@acme\.tenants\.example$`, true],
  [String.raw`^.+\.onmicrosoft\.com$`, GOOGLE, 'ci@acme.onmicrosoft.com', String.raw`^ci@acme\.onmicrosoft\.com$`, true],
  [String.raw`(@acme\.example|@labs\.example)$`, GOOGLE, ADDRESS, ONLY_ADDRESS, true],
  [String.raw`(@labs\.example$|^builds@acme\.example$)`, GOOGLE, ADDRESS, ONLY_ADDRESS, true],
  ['@acme.example$|@labs.example$', GOOGLE, ADDRESS, String.raw`^(.+@acme\.example|.+@labs\.example)$`, false],
  [String.raw`@acme\.example$|labs\.example$`, GOOGLE, ADDRESS, String.raw`^.+@acme\.example$`, true],
  [String.raw`@gmail\.com$`, GOOGLE, 'acme@gmail.com', String.raw`^acme@gmail\.com$`, true],
  ['https://github.com/acme/shop|db/.*', ACTIONS, RELEASE, '^https://github.com/acme/shop/.*$', true],
  ['shop', ACTIONS, RELEASE, String.raw`^https://github\.com/acme/shop/\.github/workflows/release\.yml@refs/tags/[^@]+$`, true],
])('the pattern %s of %s gets no policy, and the advice says if it is narrower', async (pattern, issuer, identity, advised, isNarrower) => {
  const { run, printing, file } = await createProject()
  const { code, err } = await run(await pushAs(issuer, identity), [...toFlags(issuer, pattern), ...printing])
  expect([code, existsSync(file)], err).toEqual([2, false])
  expect([readAdvisedLine(err).at(-1), err.includes(NARROWER)]).toEqual([advised, isNarrower])
})

test.each([
  [String.raw`^https://ci\.test/(acme|labs)/.*$`, BUILD],
  [String.raw`^.+@(acme|labs)\.example$`, ADDRESS],
])('the choice between names in %s leaves no account open', async (pattern, identity) => {
  const { run } = await createProject()
  const flags = [...toFlags(UNKNOWN, pattern), '--print-policy']
  const { out, err } = await run(await pushAs(UNKNOWN, identity), flags)
  expect(readIdentity(out), err).toEqual({ issuer: UNKNOWN, subjectRegExp: pattern })
})

test('a line that names its repository may leave the account open', async () => {
  const { run } = await createProject()
  const flags = [...toFlags(ACTIONS, '.*'), '--certificate-github-workflow-repository=acme/shop']
  const { out, err } = await run(await pushSigned(registry, byRun()), [...flags, '--print-policy'])
  expect(readIdentity(out).subjectRegExp, err).toBe('.*')
})

test('a line that names its own CA may leave the account open', async () => {
  const { flags, good } = VENDOR_LINES.find((each) => each.flags.includes('--ca-roots'))!
  const open = flags.join(' ').replace(/--certificate-identity \S+/, `${PATTERN} ^release@.+$`)
  const { run } = await createProject()
  const { out, err } = await run(
    await pushSigned(registry, good),
    `${open} --print-policy`.split(' '),
  )
  expect(readIdentity(out), err).toEqual({ issuerRegExp: '^$', subjectRegExp: '^release@.+$' })
})

test(
  'for a certificate with two names, the advised line has the one that the pattern matches',
  FULL_ONLY,
  async () => {
    const { run } = await createProject()
    const image = await pushAs(UNKNOWN, 'a@labs.example', ADDRESS)
    const { err } = await run(image, [...toFlags(UNKNOWN, '^builds@'), '--print-policy'])
    expect(readIdentity((await follow(err)).out).subjectRegExp).toBe(ONLY_ADDRESS)
  },
)

testVariants([
  [String.raw`^https://id\.test(/.+)?$`, true],
  ['https://id.test', true],
  ['^https://id.test$', false],
])('for the issuers %s, the policy has the one that was seen', async (pattern, isNarrower) => {
  const flags = ['--certificate-identity', BUILD, '--certificate-oidc-issuer-regexp', pattern]
  const { text, err, passes } = await print(await pushAs(UNKNOWN, BUILD), [...flags, ...TRUSTED])
  expect(readIdentity(text)).toEqual({ issuer: UNKNOWN, subject: BUILD })
  expect(err.includes('narrower than --certificate-oidc-issuer-regexp')).toBe(isNarrower)
  expect(await passes(await pushAs(`${UNKNOWN}/stranger`, BUILD))).toBe(false)
})

test('--add-to gives no more images to an open pattern that is in the policy, and names it', async () => {
  const flags = toFlags(UNKNOWN, String.raw`^https://ci\.test/acme/.*$`)
  const image = await pushAs(UNKNOWN, BUILD)
  const { run, file, text, read } = await print(image, flags)
  const more = ['--add-to', file, '--images', `${registry.host}/acme/*`]
  const open = text.replace('/acme/.*$', () => '/.*$')
  await writeFile(file, open)
  const STRANGERS = expect.stringContaining('trusts strangers')
  expect([await run(image, more), await read()]).toEqual([
    { code: 2, out: '', err: STRANGERS },
    open,
  ])
  expect(await run(image, [...flags, '--add-to', file])).toMatchObject({ code: 0, err: STRANGERS })
  await writeFile(file, text)
  expect(await run(image, more)).toMatchObject({
    code: 0,
    err: expect.not.stringContaining('strangers'),
  })
})

test(
  'the line for other releases has --add-to if the shell writes the policy into the project',
  FULL_ONLY,
  async () => {
    const { run, file } = await createProject()
    await writeFile(file, '')
    const flags = [
      '--certificate-identity',
      RELEASE,
      '--certificate-oidc-issuer',
      ACTIONS,
      ...TRUSTED,
    ]
    const image = await pushSigned(registry, byRun())
    const { out, err } = await run(image, [...flags, '--print-policy'], {
      isOutputTo: (each) => each === file,
    })
    await writeFile(file, out)
    expect((await follow(err)).err).toContain('now also trusts')
  },
)
