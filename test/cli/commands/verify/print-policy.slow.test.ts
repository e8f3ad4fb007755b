import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { keylessSigner, witnessed } from '#cli/emulators/publish/evidence.ts'
import { countersign } from '#test/cli/harness.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { certificateOf } from '#test/fakes/signers.ts'
import {
  byEmployee,
  byRun,
  LOGGED,
  ON_GITHUB,
  pushSigned,
  type Signing,
  sigstore,
  UNLOGGED,
  VENDOR_FILES,
  VENDOR_LINES,
  WORKFLOWS,
} from '#test/fakes/vendors.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { DENYING, KEY, OWN, PATTERN, print } from './printed.ts'
import { folder, MIRROR, registry, TRUSTED, useVendors, verify, writeProject } from './vendors.ts'

useVendors()

testVariants(VENDOR_LINES, oneIn(4))(
  'the policy for the line of $name keeps every constraint of that line',
  async ({ flags, store, hasOwnTrust, good, bad }) => {
    const image = await pushSigned(registry, good)
    const env = store ? { COSIGN_REPOSITORY: `${registry.host}/${store}` } : {}
    const { passes } = await print(image, [...flags, ...(hasOwnTrust ? [] : TRUSTED)], DENYING, {
      env,
    })
    expect(await passes(image)).toBe(true)
    for (const [name, signing] of Object.entries(bad))
      expect(await passes(await pushSigned(registry, signing)), name).toBe(false)
  },
)

test('without a project, the policy is on trial, and has the key and the match of init', async () => {
  const before = process.cwd()
  process.chdir(folder)
  onTestFinished(() => process.chdir(before))
  const { code, out, err } = await verify(await pushSigned(registry, UNLOGGED), [
    ...KEY,
    '--print-policy',
  ])
  const { failurePolicy, matchConstraints, matchConditions, images } = parse(OWN).spec
  expect(code, err).toBe(0)
  expect(parse(out)).toMatchObject({
    metadata: { name: 'signed-acme-shop' },
    spec: {
      ...{ failurePolicy, matchConstraints, matchConditions, images },
      validationActions: ['Audit'],
      matchImageReferences: [{ glob: `${registry.host}/acme/shop:*` }],
      attestors: [{ cosign: { key: { data: VENDOR_FILES['ec.pub'] } } }],
    },
  })
  expect(err).toMatch(/is on trial.*\n.*countersign audit --policies/)
})

testVariants([
  ['denies', DENYING, 'Deny'],
  ['audits', [DENYING[0]!, renderDefaultDeny()], 'Audit'],
  ['is absent', [DENYING[0]!], 'Audit'],
])("if the project's default-deny policy %s, so does the new one", async (_, own, action) => {
  const { policy } = await print(await pushSigned(registry, LOGGED), KEY, own)
  expect(policy.spec.validationActions).toEqual([action])
})

test("the policy has the rules, conditions and failurePolicy of the project's default deny, but not its selectors", async () => {
  const { spec, ...rest } = parse(DENYING[1]!)
  const scope = {
    failurePolicy: 'Ignore',
    matchConstraints: {
      resourceRules: spec.matchConstraints.resourceRules.slice(0, 2),
      namespaceSelector: { matchLabels: { enforce: 'yes' } },
      objectSelector: { matchExpressions: [{ key: 'skip', operator: 'DoesNotExist' }] },
    },
    matchConditions: [{ name: 'not-test', expression: 'request.namespace !=\n"test"' }],
  }
  const own = [JSON.stringify({ ...rest, spec: { ...spec, ...scope } })]
  const { policy } = await print(await pushSigned(registry, LOGGED), KEY, own)
  const { failurePolicy, matchConstraints, matchConditions } = policy.spec
  expect({ failurePolicy, matchConstraints, matchConditions }).toEqual({
    ...scope,
    matchConstraints: { resourceRules: scope.matchConstraints.resourceRules },
  })
})

test("with the policy, default deny admits the vendor's image by tag and by digest, and no other", async () => {
  const image = await pushSigned(registry, LOGGED)
  const { config } = await print(image, KEY)
  const { digest } = JSON.parse((await verify(image, [...KEY, '-o', 'json'])).out)
  const scan = async (each: string) => {
    const file = path.join(folder, 'pod.json')
    const spec = { containers: [{ name: 'a', image: each }] }
    const metadata = { name: 'a', namespace: 'shop' }
    await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }))
    return (await countersign(['scan', file, '--config', config, '--verify-images'])).code
  }
  expect(await scan(image)).toBe(0)
  expect(await scan(`${registry.host}/acme/shop@${digest}`)).toBe(0)
  expect(await scan(await pushSigned(registry, byRun()))).toBe(1)
})

test.each<[string, Signing, object]>([
  ['is in the log requires the log', LOGGED, { tuf: { mirror: MIRROR } }],
  ['is in no log does not, and says so', UNLOGGED, { ctlog: { insecureIgnoreTlog: true } }],
])('the policy for a key whose signature %s', async (_, signing, fields) => {
  const env = { COUNTERSIGN_TRUSTED_ROOT: path.join(folder, 'root.json') }
  const { policy, err } = await print(await pushSigned(registry, signing), KEY, DENYING, { env })
  expect(policy.spec.attestors[0].cosign).toEqual({ key: expect.anything(), ...fields })
  expect(/requires no transparency log.* laxer than cosign/.test(err)).toBe(signing === UNLOGGED)
})

test('the policy for a chain requires the log, although the certificate is in no certificate log', async () => {
  const env = { COUNTERSIGN_TRUSTED_ROOT: path.join(folder, 'root.json') }
  const unlogged = byEmployee('release@shop.example')
  const image = await pushSigned(registry, { signer: witnessed(unlogged.signer, sigstore) })
  const { admits } = await print(image, ['--certificate-chain', 'ca.pem'], DENYING, { env })
  expect(await admits(image, await pushSigned(registry, unlogged))).toEqual([true, false])
})

test(
  '--images sets the globs, and one that misses the image is pointed out',
  FULL_ONLY,
  async () => {
    const globs = ['mirror.example.com/acme/*', 'quay.io/acme/shop:*']
    const { policy, err } = await print(await pushSigned(registry, LOGGED), [
      '--images',
      ...globs,
      ...KEY,
    ])
    expect(policy.spec.matchImageReferences).toEqual(globs.map((glob) => ({ glob })))
    expect(err).toContain('no glob of --images matches')
  },
)

const RELEASE = ['--certificate-identity', `${WORKFLOWS}/release.yml@refs/tags/v1.0.0`]
const OWNER = [PATTERN, String.raw`^https://github\.com/acme/.*$`]

test.each<[string, string[], number, string]>([
  ['an image of another signer', ['--key', 'rsa.pub'], 1, 'rejected: '],
  ['a registry that fails', KEY, 1, 'could not tell: '],
  [
    'any issuer',
    [...RELEASE, '--certificate-oidc-issuer-regexp=.*', ...TRUSTED],
    2,
    ` ${ON_GITHUB[0]} '${ON_GITHUB[1]}'`,
  ],
  ['no signer', [], 2, '--print-policy needs a signer'],
  ['a policy', ['--policies', 'root.json'], 2, 'cannot be used with'],
  ['a key in a key service', ['--key', 'awskms:///alias/a'], 2, 'cosign public-key'],
  ['a glob for every image', [...KEY, '--images', '*'], 2, 'every image would need'],
  ['a glob without a tag', [...KEY, '--images', 'quay.io/acme'], 2, "'quay.io/acme/*'"],
  ['JSON', [...KEY, '-o', 'json'], 2, 'prints YAML'],
])('for %s, nothing is printed or written', async (name, flags, code, said) => {
  const image = await pushSigned(registry, byRun())
  if (name.includes('registry')) registry.failures.add({ kind: 'status', status: 400 })
  const file = path.join(folder, 'never.yaml')
  for (const target of [[], ['--output-file', file]]) {
    const ran = await verify(image, [...flags, '--print-policy', ...target])
    expect(ran).toEqual({ code, out: '', err: expect.stringContaining(said) })
  }
  expect(existsSync(file)).toBe(false)
})

test('a file that exists is not replaced', async () => {
  const flags = [...KEY, '--print-policy', '--output-file', 'root.json']
  const { code, err } = await verify(await pushSigned(registry, LOGGED), flags)
  expect([code, err]).toEqual([2, expect.stringContaining('root.json exists')])
})

test(
  'an empty file in the policy folder, as the shell makes for the output, does no harm',
  FULL_ONLY,
  async () => {
    const { config } = await writeProject([...DENYING, ''])
    const flags = [...KEY, '--config', config, '--print-policy']
    const { code, out, err } = await verify(await pushSigned(registry, LOGGED), flags)
    expect([code, parse(out)?.kind], err).toEqual([0, 'ImageValidatingPolicy'])
  },
)

test('text from a certificate or the command line stays in its comment or its string', async () => {
  const text = `a'"*{b,c}\n---\nkind: Other\r\u0085\u2028  validationActions: [Warn]\n::error::\n`
  const leaf = {
    ...certificateOf({ name: text }),
    names: { other: [`ci/${text}`] },
    issuer: 'https://id.test',
  }
  const signer = keylessSigner(sigstore, { leaf })
  const image = await pushSigned(registry, { signer, annotations: { [text]: text } })
  const flags = [
    ...[PATTERN, '^ci/(?s:.*)$', '--certificate-oidc-issuer', leaf.issuer, ...TRUSTED],
    ...['--certificate-github-workflow-name', text, '-a', `${text}=${text}`],
  ]
  const { text: printed, passes } = await print(image, flags)
  const [usual] = parseAllDocuments((await print(await pushSigned(registry, LOGGED), KEY)).text)
  const { spec, ...rest } = usual!.toJS()
  expect(parseAllDocuments(printed).map((each) => each.toJS())).toEqual([
    { ...rest, spec: { ...spec, attestors: [expect.anything()] } },
  ])
  expect(await passes(image)).toBe(true)
})

test('for an image that only default deny matches, verify says how to add its signer', async () => {
  const { config } = await writeProject(DENYING)
  expect(await verify(await pushSigned(registry, UNLOGGED), ['--config', config])).toEqual({
    code: 2,
    out: '',
    err: expect.stringMatching(/no policy names a signer .* default-deny fails .* --print-policy/),
  })
})

test('the guide shows the real output', FULL_ONLY, async () => {
  const { err } = await print(await pushSigned(registry, byRun()), [
    ...OWNER,
    ...ON_GITHUB,
    ...TRUSTED,
  ])
  const shown = blockUnder(readPage('docs/guides/verifying.md'), 'Print a policy for a vendor')
    .output!
  expect(err.replace(/'?\/\S*policies'?/, 'policies')).toMatch(shown)
})
