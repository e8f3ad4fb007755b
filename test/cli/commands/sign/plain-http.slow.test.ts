import { expect, onTestFinished, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { folder, manifestsPut, newImage, registry, useWorld, write } from './world.ts'

useWorld()

test.each([
  ['alone, before the image', '--plain-http IMAGE', true],
  ['alone, after the image', 'IMAGE --plain-http', true],
  ['with the host, before the image', '--plain-http HOST IMAGE', true],
  ['with several hosts', 'IMAGE --plain-http localhost:1 HOST', true],
  ['with = and the host', '--plain-http=HOST IMAGE', true],
  ['with another host', '--plain-http localhost:1 IMAGE', false],
  ['with an empty value', '--plain-http= IMAGE', false],
])('--plain-http %s does without TLS: %s → %s', async (_, line, isPlain) => {
  const words = line.replace('HOST', registry.host).replace('IMAGE', await newImage())
  const codeOf = async (command: string, key: string) => {
    const args = [command, ...words.split(' '), '--key', `${folder}/${key}`]
    return (await countersign(args, { env: { HOME: folder, TUF_MIRROR: registry.url } })).code
  }
  expect(await codeOf('sign', 'release.key')).toBe(isPlain ? 0 : 2)
  expect(manifestsPut()).toHaveLength(isPlain ? 1 : 0)
  expect((await codeOf('verify', 'release.pub')) === 0).toBe(isPlain)
  expect(registry.requests.length > 0).toBe(isPlain)
})

const configWith = (host: string) => ({
  policies: 'policies',
  endpoint: 'https://admission.example.com',
  outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
  registries: { plainHttp: [host] },
  clusters: [{ name: 'prod', tokens: ['a'.repeat(64)] }],
})

const ATTEST = 'attest --type custom --predicate release.pub'
const listing = () => configWith(registry.host)
const invalid = () => ({ ...listing(), clusters: 5 })
const IGNORED = 'registries.plainHttp is ignored'

test.each<[string, string, () => object, number, string]>([
  ['sign heeds the nearest config', 'sign', listing, 0, 'signed'],
  ['attest heeds the nearest config', ATTEST, listing, 0, 'attested'],
  ['a named config is heeded', 'sign --config countersign.yaml', listing, 0, 'signed'],
  ['a registry that is not listed needs TLS', 'sign', () => configWith('localhost:1'), 2, 'TLS'],
  ['an invalid config turns off no TLS', 'sign', invalid, 2, IGNORED],
  ['an invalid config nearby does not stop signing', 'sign --plain-http', invalid, 0, IGNORED],
  [
    'an invalid config that is named does',
    'sign --config countersign.yaml',
    invalid,
    2,
    'clusters',
  ],
])('registries.plainHttp: %s', async (_, line, config, code, says) => {
  write('countersign.yaml', config())
  const before = process.cwd()
  process.chdir(folder)
  onTestFinished(() => process.chdir(before))
  const args = [...line.split(' '), '--key', 'release.key', await newImage()]
  const ran = await countersign(args, { env: { HOME: folder, TUF_MIRROR: registry.url } })
  expect([ran.code, ran.out + ran.err]).toEqual([code, expect.stringContaining(says)])
  expect(registry.requests.length > 0).toBe(code === 0)
})
