import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { countersign } from '#test/cli/harness.ts'
import { readAdvisedLine } from '#test/fakes/advised-line.ts'
import { inFolder, UNLOGGED } from '#test/fakes/vendors.ts'
import { testVariants } from '#test/runner/variants.ts'
import { print } from './printed.ts'
import { folder, inNewProject, registry, useVendors, verify } from './vendors.ts'

useVendors()

const KEY = ['--key', 'ec.pub']
const PROVENANCE = 'https://slsa.dev/provenance/v1'
const CUSTOM = 'https://cosign.sigstore.dev/attestation/v1'
let pushes = 0

async function pushAttested(predicateType: string, on = 'image'): Promise<string> {
  const target = { url: registry.url, repository: 'acme/agent' }
  const tag = `${pushes++}`
  const descriptor = await pushImage(target, { text: tag, tag })
  const reference = `${registry.host}/acme/agent`
  const attested = { predicateType, predicate: {}, layout: 'dsse' } as const
  const manifests = [{ ...descriptor, platform: { os: 'linux', architecture: 'amd64' } }]
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const index = on === 'image' ? descriptor : await pushManifest(target, body, { tag })
  const subject = { descriptor: on === 'index' ? index : descriptor, reference }
  await attest(target, subject, UNLOGGED.signer, attested)
  return `${reference}:${tag}`
}

const run = (words: string[]) => countersign(inFolder(folder, words), { env: { HOME: folder } })

test.each([
  ['verify --key ec.pub --type slsaprovenance1', PROVENANCE, 0],
  [`verify --key ec.pub --type ${PROVENANCE}`, PROVENANCE, 0],
  ['verify --key ec.pub --type slsaprovenance', PROVENANCE, 1],
  ['verify --key rsa.pub --type slsaprovenance1', PROVENANCE, 1],
  ['verify-attestation --key ec.pub --type=slsaprovenance1', PROVENANCE, 0],
  ['verify-attestation --key ec.pub', CUSTOM, 0],
  ['verify-attestation --key ec.pub', PROVENANCE, 1],
])('%s on an attestation of %s ends with %i', async (line, type, code) => {
  const ran = await run([...line.split(' '), '--plain-http', await pushAttested(type)])
  expect([ran.code, ran.err.includes('was not checked')]).toEqual([code, code === 0])
})

test.each([
  ['verify --key ec.pub --plain-http', PROVENANCE],
  ['verify -o=json --offline --plain-http --key=ec.pub --', 'https://slsa.dev/provenance/v0.2'],
  ['verify --plain-http --key ec.pub --type slsaprovenance', PROVENANCE],
  ['verify-attestation --plain-http --key ec.pub', PROVENANCE],
])('%s gives the line that verifies %s', async (line, type) => {
  const { code, err } = await run([...line.split(' '), await pushAttested(type)])
  const followed = await run(readAdvisedLine(err))
  expect([code, followed.code]).toEqual([1, 0])
  expect(followed.err).not.toContain('more than once')
})

test.each([
  ["a stranger's provenance", PROVENANCE, ['--key', 'rsa.pub']],
  ['a verdict', 'https://slsa.dev/verification_summary/v1', KEY],
])('no line is given for %s', async (_, type, flags) => {
  expect(await verify(await pushAttested(type), flags)).toMatchObject({ code: 1, err: '' })
})

test('provenance on the platforms alone gives the line that prints its policy', async () => {
  const { code, err } = await verify(await pushAttested(PROVENANCE, 'platforms'), [
    ...KEY,
    '-ojson',
  ])
  const { out } = await run([...readAdvisedLine(err), ...(await inNewProject())])
  expect([code, out]).toEqual([1, expect.stringContaining('countersign.dev/platforms')])
})

testVariants([
  ['index', 'platforms'],
  ['platforms', 'index'],
])(
  'a vendor that attested the %s, and now the %s, gets a policy for its newer tags',
  async (before, after) => {
    const flags = [...KEY, '--type', PROVENANCE]
    const older = await pushAttested(PROVENANCE, before)
    const newer = await pushAttested(PROVENANCE, after)
    const { run, file, text, policies, admits, lint } = await print(older, flags)
    expect((await run(newer, [...flags, '--add-to', file])).err).toContain(
      "narrow the policy's globs",
    )

    await writeFile(file, text.replace(/(glob: .*):\*/, `$1:${older.split(':').at(-1)}*`))
    const printing = ['--print-policy', '--output-file', path.join(policies, 'newer.yaml')]
    const { code, err } = await run(newer, [...flags, '--images', `${newer}*`, ...printing])
    expect(code, err).toBe(0)
    await lint()
    expect(await admits(older, newer, await pushAttested(CUSTOM))).toEqual([true, true, false])
  },
)

test('verify-attestation has help and completion, but is not listed', async () => {
  expect((await run(['help', 'verify-attestation'])).out).toContain('--type')
  expect((await run(['__complete', 'verify-attestation', '--ty'])).out).toContain('--type')
  for (const words of [['--help'], ['__complete', 'verify']])
    expect((await run(words)).out).not.toContain('verify-attestation')
})
