import { describe, expect, test } from 'vitest'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { countersign } from '#test/cli/harness.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  folder,
  manifestsPut,
  newImage,
  piped,
  registry,
  run,
  useWorld,
  verdictOf,
  write,
  writeKey,
} from './world.ts'

useWorld()
const KEY = '--key ~/release.key'

describe('sign', () => {
  test('prints each image by its digest and nothing else, and signs one that is named twice once', async () => {
    const [first, second] = [await newImage(), await newImage()]
    const { code, out, err } = await run(
      `sign ${first.replace(/@.*/, ':1')} ${second} ${first} ${KEY}`,
    )
    expect({ code, out }).toEqual({ code: 0, out: `${first}\n${second}\n${first}\n` })
    expect(err).toContain('not recorded in a transparency log')
    expect(manifestsPut()).toHaveLength(2)
    expect([await verdictOf(first), await verdictOf(second)]).toEqual(['verified', 'verified'])
  })

  test("by default it writes what init's policy asks for", async () => {
    await countersign(['init', `${folder}/project`, '--local-key'])
    const image = await newImage()
    expect(await verdictOf(image, '--policies ~/project/policies')).toBe('rejected')
    await run(`sign ${image} --key ~/project/image-signing.key`)
    expect(await verdictOf(image, '--policies ~/project/policies')).toBe('verified')
  })

  testVariants(
    [
      ['the same', '-a a=1', 'unchanged'],
      ['fewer annotations', '', 'unchanged'],
      ['another annotation', '-a a=2', 'signed'],
      ['--force', '-a a=1 --force', 'signed'],
      ['the other layout', '-a a=1 --layout tag', 'signed'],
      ['another key', '-a a=1 --key ~/other.key', 'signed'],
    ],
    oneIn(3),
  )('a second run with %s', async (_, flags, status) => {
    const image = await newImage()
    writeKey('other')
    await run(`sign ${image} ${KEY} -a a=1`)
    const { out } = await run(`sign ${image} ${KEY} ${flags} -o json`)
    expect(JSON.parse(out).images).toMatchObject([{ status }])
    expect(manifestsPut()).toHaveLength(status === 'signed' ? 2 : 1)
  })

  test.each([
    [
      'an attestation by the key',
      () => undefined,
      'attest --type custom --predicate ~/release.pub',
    ],
    [
      'a signature that cannot be read',
      () => registry.failures.add({ kind: 'wrong-bytes' }, { on: /GET .*blobs/ }),
      'sign',
    ],
  ])('%s does not count as signed already', async (_, spoil, before) => {
    const image = await newImage()
    await run(`${before} ${image} ${KEY}`)
    spoil()
    expect((await run(`sign ${image} ${KEY}`)).err).toMatch(/^signed /)
  })

  test('--recursive reaches through nested indexes, and signs the outer one last', async () => {
    const target = { url: registry.url, repository: 'shop/nested' }
    const { index, platforms } = await pushMultiArchImage(target, { text: 'many' })
    const manifests = [index, platforms.arm64]
    const outer = await pushManifest(target, { schemaVersion: 2, mediaType: OCI_INDEX, manifests })
    const [image, ...below] = [outer, index, platforms.amd64, platforms.arm64].map(
      ({ digest }) => `${registry.host}/shop/nested@${digest}`,
    )
    await run(`sign ${image} ${KEY} -a only=index`)
    expect(await verdictOf(below[1]!)).toBe('rejected')

    const { out, err } = await run(`sign ${image} ${KEY} -r --force`)
    expect(out).toBe(`${image}\n`)
    expect(err.match(/(?<=^signed ).*/gm)).toEqual([...below, image])
    expect(await verdictOf(below[1]!)).toBe('verified')
  })

  test('an error stops the run, and the JSON says how far it came', async () => {
    const images = [await newImage(), await newImage(), await newImage()]
    const [, repository] = /\/(.*)@/.exec(images[1]!)!
    const body = '{"errors":[{"code":"MANIFEST_INVALID"}]}'
    registry.failures.add(
      { kind: 'status', status: 400, body },
      { on: RegExp(`PUT /v2/${repository}/man`) },
    )
    const { code, out } = await run(`sign ${images.join(' ')} ${KEY} -o json`)
    const named = (at: number) => ({
      image: images[at],
      reference: images[at],
      digest: images[at]!.split('@')[1],
      manifests: [],
    })
    expect(code).toBe(2)
    expect(JSON.parse(out)).toEqual({
      predicateType: 'https://sigstore.dev/cosign/sign/v1',
      layout: 'bundle',
      images: [
        { ...named(0), status: 'signed', logEntries: [] },
        { ...named(1), status: 'failed', reason: expect.stringContaining('400 MANIFEST_INVALID') },
        { ...named(2), status: 'skipped' },
      ],
    })
    expect((await run(`sign ${images.join(' ')} ${KEY}`)).out).toBe(`${images[0]}\n`)
  })

  test('an interrupted run says so', async () => {
    const { code, err } = await run(`sign ${await newImage()} ${KEY}`, {
      signal: AbortSignal.abort(),
    })
    expect({ code, err }).toEqual({ code: 2, err: 'countersign sign: interrupted\n' })
  })

  test('a registry without TLS is told by the option that it needs', async () => {
    const args = ['sign', await newImage(), '--key', `${folder}/release.key`]
    expect((await countersign(args, { env: { HOME: folder } })).err).toContain('needs --plain-http')
  })
})

test('attest reads standard input, and each run adds an attestation', async () => {
  const image = await newImage()
  for (const _ of [1, 2]) {
    const line = `attest ${image} ${KEY} --type vuln --predicate - -o json`
    const { out } = await run(line, { input: piped('{"scanner":{}}') })
    expect(JSON.parse(out).predicateType).toBe('https://cosign.sigstore.dev/attestation/vuln/v1')
  }
  expect(manifestsPut()).toHaveLength(2)
  expect(await verdictOf(image)).toBe('rejected')
})

testVariants(
  [
    ['a key that occurs twice', '{"a":1,\n"a":2}', '(line 2, column 1): key "a" occurs twice'],
    ['a number out of range', '{"a":1e999}', 'a number is out of range'],
    ['too many levels', `{"a":${'['.repeat(499)}${']'.repeat(499)}}`, 'deeper than 499 levels'],
    ['half a character', '{"a":"\\ud83d"}', '\\ud83d at offset 6 is an unpaired surrogate'],
    ['a comma too many', '{"a":1,}', '(line 1, column 8)'],
    ['a pair of surrogates, and a backslash', '{"a":"\\ud83d\\ude00 \\\\ud83d"}', 'attested '],
  ],
  oneIn(3),
)('attest signs only what can be read again: %s', async (_, text, message) => {
  const line = `attest ${await newImage()} ${KEY} --type vuln --predicate -`
  expect((await run(line, { input: piped(text) })).err).toContain(message)
  expect(manifestsPut()).toHaveLength(message === 'attested ' ? 1 : 0)
})

testVariants(
  [
    ['sign IMAGE IMAGE:missing', 'manifest missing not found in the registry'],
    ['sign IMAGE IMAGE:missing 127.0.0.1:5000', 'is a host, not an image'],
    ['sign IMAGE Not/valid!', 'the repository must have'],
    ['sign IMAGE -a stage', 'expected key=value'],
    ['sign IMAGE -a a=1 -a a=2', 'has two values'],
    ['sign IMAGE --layout oci', 'Allowed choices are bundle, tag'],
    ['sign IMAGE --signature-repository IMAGE:1', 'must have no tag or digest'],
    ['sign IMAGE --browser', 'cannot be used with'],
    ['sign IMAGE --key - --password-file -', 'only once'],
    ['attest IMAGE --type vuln', "required option '--predicate"],
    ['attest IMAGE --type vulns --predicate ~/object.json', 'must be a URI or'],
    [
      'attest IMAGE --type https://sigstore.dev/cosign/sign/v1 --predicate ~/object.json',
      'is a signature',
    ],
    ['attest IMAGE --type vuln --predicate ~/none.json', 'no such file'],
    ['attest IMAGE --type custom --predicate -', 'STDIN is empty'],
    ['attest IMAGE --type vuln --predicate ~/list.json', 'not a JSON object'],
    ['attest IMAGE --type vuln --predicate ~/breakout.json', 'not a JSON object'],
    ['attest IMAGE --type vuln --predicate ~/statement.json', 'a whole in-toto statement'],
    ['attest IMAGE --type spdx --predicate ~/object.json', 'use spdxjson'],
  ],
  oneIn(3),
)('%s is refused before anything is written', async (line, message) => {
  write('object.json', {})
  write('list.json', [])
  write('breakout.json', '{}, "subject": []')
  write('statement.json', { _type: 'https://in-toto.io/Statement/v1', predicate: {} })
  const image = await newImage()
  const named = line
    .replaceAll('IMAGE:', image.replace(/@.*/, ':'))
    .replace('IMAGE', `${image} ${KEY}`)
  expect(await run(named)).toEqual({ code: 2, out: '', err: expect.stringContaining(message) })
  expect(registry.requests.filter(({ method }) => !['GET', 'HEAD'].includes(method))).toEqual([])
})
