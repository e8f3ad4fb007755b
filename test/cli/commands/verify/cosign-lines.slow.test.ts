import { expect, test } from 'vitest'
import {
  byAddress,
  byRun,
  GOOGLE,
  LOGGED,
  ON_GITHUB,
  pushSigned,
  type Signing,
  UNLOGGED,
  VENDOR_LINES,
} from '#test/fakes/vendors.ts'
import { registry, TRUSTED, useVendors, verify } from './vendors.ts'

// test/clients/vendor-lines.test.ts compares the verdicts with those of the real cosign.

useVendors()

const KEY = ['--key', 'ec.pub']
const ANYBODY = ['--certificate-identity-regexp', '.*', ...ON_GITHUB, ...TRUSTED]
const PIPED = { isOutputPiped: () => true }

test.each<[string[], string]>([
  [[...KEY, '--allow-http-registry'], "'--allow-http-registry' is not supported: use --plain-http"],
  [[...KEY, '--check-claims=false'], "cosign's option '--check-claims' is not supported"],
  [[...KEY, '--registry-password=hunter2'], "'--registry-password' is not supported"],
  [[...KEY, '--registry-password', 'hunter2'], "'--registry-password' is not supported"],
  [[...KEY, '-t', '1m'], "cosign's option '-t' is not supported"],
  [[...KEY, '--insecure-ignore-tlog=no'], 'takes true or false'],
  [[...KEY, '--signature-digest-algorithm', 'sha224'], 'sha256, sha384, sha512'],
  [[...ANYBODY, '--signature-digest-algorithm', 'sha512'], 'algorithm needs --key'],
  [[...KEY, '--certificate-github-workflow-ref', 'a'], '-ref needs --certificate-identity'],
  [[...KEY, '--ca-roots', 'ca.pem'], '--ca-roots needs --certificate-identity'],
  [[...ANYBODY, '--certificate-github-workflow-ref', ''], '-ref is empty'],
  [[...ANYBODY, '--certificate', 'ca.pem'], 'give only one of'],
  [[...ANYBODY, '--ca-roots', 'ca.pem', '--certificate-chain', 'ca.pem'], 'cannot be used with'],
  [[...KEY, '--output-file', 'log'], '--output-file needs --print-policy'],
  [[...KEY, '--rekor-url', 'https://rekor.example.com'], 'For a log of your own'],
  [[...KEY, '--offline=perhaps'], 'its value is not valid'],
  [[...KEY, '--type', 'vuln', '--policy', 'scan.rego'], 'Rego and CUE are not evaluated'],
  [[...KEY, '--policy=scan.cue', '--print-policy'], 'Rego and CUE are not evaluated'],
  [[...KEY, '--policies', 'rules'], 'give either --policies or a signer'],
  [[...KEY, '--type', 'provenance'], 'must be a URI or a cosign predicate name'],
  [[...KEY, '--type', ''], 'must be a URI or a cosign predicate name'],
  [['--type', 'vuln'], '--type needs a signer'],
  [[...KEY, '--notary-root', 'ca.pem'], 'not both'],
  [['--notary-identity', 'C=US'], "need the vendor's --notary-root"],
  [['--notary-root', 'ec.pub'], 'is not a file of certificates'],
  [['--notary-root', 'ca.pem', '--notary-identity', 'CN=a'], 'C, ST, O are needed'],
  [['--notary-root', 'ca.pem', '--notary-identity', ''], 'trusted identities'],
  [['--notary-root', 'ca.pem', '--type', 'vuln'], 'does not go with --notary-root'],
  [['--notary-root', 'ca.pem', '-a', 'a=b'], 'does not go with --notary-root'],
])('%j is refused, and not ignored', async (flags, said) => {
  const { code, out, err } = await verify(`${registry.host}/acme/shop:1`, flags)
  expect({ code, out, err }).toEqual({ code: 2, out: '', err: expect.stringContaining(said) })
  expect(err).not.toContain('hunter2')
})

test.each([
  '--allow-certificate-chain',
  '--new-bundle-format=false --experimental-oci11 --offline --check-claims=true -d',
  '--rekor-url https://rekor.sigstore.dev --max-workers 4',
])('%s changes no verdict', async (flags) => {
  const image = await pushSigned(registry, UNLOGGED)
  expect(await verify(image, [...KEY, ...flags.split(' ')])).toMatchObject({ code: 0, err: '' })
  expect((await verify(image, ['--key', 'rsa.pub', ...flags.split(' ')])).code).toBe(1)
})

test("cosign's short spellings name an identity", async () => {
  const image = await pushSigned(registry, byAddress('a@acme.example'))
  const flags = ['--cert-identity=a@acme.example', '--cert-oidc-issuer', GOOGLE, ...TRUSTED]
  expect((await verify(image, flags)).code).toBe(0)
})

test.each<[string, Signing, string[], boolean]>([
  ['a key alone', LOGGED, KEY, false],
  ['a key with a trusted root', LOGGED, [...KEY, ...TRUSTED], true],
  ['a key whose log is ignored', LOGGED, [...KEY, ...TRUSTED, '--insecure-ignore-tlog=1'], false],
  ['an identity', byRun(), ANYBODY, true],
  ['an identity whose log is ignored', byRun(), [...ANYBODY, '--insecure-ignore-tlog'], false],
])('for %s, the output tells whether a log was checked', async (_, signing, flags, isChecked) => {
  const image = await pushSigned(registry, signing)
  const { code, out } = await verify(image, flags)
  expect([code, out.includes('No transparency log was checked.')]).toEqual([0, !isChecked])
  const { logChecked } = JSON.parse((await verify(image, [...flags, '-o=json'])).out)
  expect(logChecked).toBe(isChecked ? undefined : false)
})

test('--insecure-ignore-tlog=false asks for the log of a key, and the last value counts', async () => {
  const image = await pushSigned(registry, UNLOGGED)
  const [on, off] = ['--insecure-ignore-tlog', '--insecure-ignore-tlog=false']
  expect((await verify(image, [...KEY, on, off])).code).toBe(1)
  expect((await verify(image, [...KEY, off, on])).code).toBe(0)
})

test('a key that signs over another hash cannot be told, and the flag is named', async () => {
  const { good } = VENDOR_LINES.find(({ name }) => name === 'cert-manager')!
  expect(await verify(await pushSigned(registry, good), ['--key', 'rsa.pub'])).toEqual({
    code: 1,
    out: expect.stringMatching(/^could not tell.*made with sha512/s),
    err: expect.stringContaining('--signature-digest-algorithm'),
  })
})

test.each([
  [[], /^verified: /, true],
  [['-o', 'json'], /^\{/, false],
])('a pipe gets the same report as a file with %j', async (flags, report, isAdvised) => {
  const image = await pushSigned(registry, byRun())
  const { code, out, err } = await verify(image, [...ANYBODY, ...flags], PIPED)
  expect([code, out]).toEqual([0, expect.stringMatching(report)])
  expect(err.includes('add -o json')).toBe(isAdvised)
})
