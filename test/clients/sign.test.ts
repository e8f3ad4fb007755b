import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import { IS_COSIGN_3_1 } from './parts/cosign-version.ts'
import { REGISTRIES } from './parts/registries.ts'
import {
  cosign,
  countersign,
  describeSigning,
  expectVerdict,
  inTerminal,
  KEY_KINDS,
  LAYOUTS,
  type Layout,
  newImage,
  newTarget,
  passes,
  readersOf,
  statementsIn,
  workspace,
  writeKey,
} from './parts/signing.ts'

const PLACES = REGISTRIES.flatMap((registry) => LAYOUTS.map((layout) => ({ registry, layout })))
const OFFLINE = '--yes --tlog-upload=false --use-signing-config=false'
const UNLOGGED = '--key P-256.pub --insecure-ignore-tlog'

describeSigning('what sign and attest write with a key file', ['oras', 'script'], () => {
  beforeAll(async () => {
    for (const kind of KEY_KINDS) writeKey(kind, kind)
    writeKey('other')
    await passes(cosign(3, 'generate-key-pair --output-key-prefix theirs'))
    workspace.write('review.json', '{ "reviewer": "Zoë", "ticket": 12345678901234567890 }\n')
  })

  describeVariants(
    PLACES,
    ({ registry, layout }) => (registry === 'olareg') === (layout === 'bundle'),
  )('as $layout on $registry', ({ registry, layout }) => {
    const sign = (line: string) => passes(countersign(`${line} --layout ${layout}`))

    const mainAs = (main: Layout) => (layout === main ? {} : FULL_ONLY)

    // A registry does not read what it stores, so one of them gets every kind of key.
    const kinds = registry === 'olareg' ? KEY_KINDS : KEY_KINDS.slice(0, 1)

    testVariants(kinds)('cosign verifies a signature and an attestation by %s', async (kind) => {
      const image = await newImage(registry)
      const type = '--type https://example.com/review/v1'
      expect(await sign(`sign ${image.replace(/@.*/, ':1')} --key ${kind}.key`)).toBe(`${image}\n`)
      await sign(`attest ${image} --key ${kind}.key ${type} --predicate review.json`)

      await passes(countersign(`verify ${image} --key ${kind}.pub`))
      for (const version of readersOf(layout)) {
        const signer = `--key ${kind}.pub --insecure-ignore-tlog`
        // These are the cases of which `sign` warns.
        const needsHash = version === 3 && IS_COSIGN_3_1 && ['P-384', 'P-521'].includes(kind)
        if (needsHash) expect((await cosign(version, `verify ${image} ${signer}`)).code).not.toBe(0)
        const flags = `${signer} ${needsHash ? '--signature-digest-algorithm sha256' : ''}`
        await passes(cosign(version, `verify ${image} ${flags}`))
        const line = `verify-attestation ${image} ${type} ${flags}`
        const [statement] = statementsIn(await passes(cosign(version, line)))
        expect(statement).toContain('{ "reviewer": "Zoë", "ticket": 12345678901234567890 }')
      }
    })

    test(
      'annotations are signed, and other keys and values do not pass',
      mainAs('bundle'),
      async () => {
        const image = await newImage(registry)
        await sign(`sign -a stage=prod -a url=a=b ${image} --key P-256.key`)
        const both = (annotation: string) =>
          Promise.all([
            countersign(`verify ${image} --key P-256.pub -a ${annotation}`),
            cosign(layout === 'tag' ? 2 : 3, `verify ${image} ${UNLOGGED} -a ${annotation}`),
          ])
        expect(await both('stage=prod')).toMatchObject([{ code: 0 }, { code: 0 }])
        expect((await both('stage=test')).map(({ code }) => code)).not.toContain(0)
        await passes(countersign(`verify ${image} --key P-256.pub -a url=a=b`))
        await expectVerdict(image, 'other.pub', layout, false)
      },
    )

    test('--recursive signs an index and each of its images', mainAs('bundle'), async () => {
      const target = newTarget(registry)
      const { index, platforms } = await pushMultiArchImage(target, { text: 'many', tag: '1' })
      await sign(`sign ${target.name}:1 --key P-256.key --recursive`)
      for (const { digest } of [index, platforms.amd64, platforms.arm64]) {
        await expectVerdict(`${target.name}@${digest}`, 'P-256.pub', layout)
      }
    })

    test(
      'cosign and we add to what the other wrote, and a second run adds nothing',
      mainAs('tag'),
      async () => {
        const image = await newImage(registry)
        const theirs = `${OFFLINE} --new-bundle-format=${layout === 'bundle'} --key theirs.key`
        await passes(cosign(3, `sign ${theirs} ${image}`))
        await sign(`sign ${image} --key P-256.key`)
        await passes(cosign(3, `sign ${theirs} -a second=yes ${image}`))
        await expectVerdict(image, 'P-256.pub', layout)
        const found = JSON.parse(
          await passes(countersign(`verify ${image} --key theirs.pub -o json`)),
        )
        expect(found.attestors[0].signatures).toHaveLength(3)

        const env = { COSIGN_PASSWORD: '' }
        for (const key of ['P-256.key', 'theirs.key']) {
          const line = `sign ${image} --key ${key} --layout ${layout} -o json`
          const { code, stdout, stderr } = await countersign(line, { env })
          expect([code, stderr.trimEnd().split('\n')]).toEqual([
            0,
            [expect.stringContaining(image)],
          ])
          expect(JSON.parse(stdout).images).toMatchObject([
            { reference: image, status: 'unchanged' },
          ])
        }
      },
    )

    // With the referrers API no tag is shared, and olareg itself loses referrers that arrive at once.
    if (layout === 'tag' || registry !== 'olareg')
      test('six signers at once all keep their signatures', FULL_ONLY, async () => {
        const image = await newImage(registry)
        const names = ['a', 'b', 'c', 'd', 'e', 'f']
        for (const name of names) writeKey(name)
        await Promise.all(names.map((name) => sign(`sign ${image} --key ${name}.key`)))
        for (const name of names) await passes(countersign(`verify ${image} --key ${name}.pub`))
      })

    test(
      'COSIGN_REPOSITORY takes the signature, and a policy with that source finds it',
      mainAs('tag'),
      async () => {
        const image = await newImage(registry)
        const env = { COSIGN_REPOSITORY: newTarget(registry).name }
        await passes(countersign(`sign ${image} --key P-256.key --layout ${layout}`, { env }))
        const publicKey = readFileSync(path.join(workspace.folder, 'P-256.pub'), 'utf8')
        const source = `$&\n        source: {repository: "${env.COSIGN_REPOSITORY}"}`
        workspace.write('policy.yaml', renderPolicy({ publicKey }).replace('cosign:', source))
        await passes(countersign(`verify ${image} --policies policy.yaml`))
        // cosign looks for bundles in another repository from 3.1 on.
        if (layout === 'tag') await passes(cosign(3, `verify ${image} ${UNLOGGED}`, env))
        await expectVerdict(image, 'P-256.pub', layout, false)
      },
    )
  })

  test.each(LAYOUTS)('an SBOM of 20 MB is attested as a %s', FULL_ONLY, async (layout) => {
    const image = await newImage()
    const components = Array.from({ length: 20_000 }, (_, at) => ({ name: `${at}`.padEnd(990) }))
    workspace.write('sbom.json', { bomFormat: 'CycloneDX', components })
    const what = `${image} --type cyclonedx`
    await passes(
      countersign(`attest ${what} --key P-256.key --predicate sbom.json --layout ${layout}`),
    )
    const output = await passes(cosign(3, `verify-attestation ${what} ${UNLOGGED}`))
    expect(JSON.parse(statementsIn(output)[0]!).predicate.components).toHaveLength(20_000)
  })

  testVariants(REGISTRIES)('on %s, a referrer of oras stays beside ours', async (registry) => {
    const image = await newImage(registry)
    const oras = (line: string) => passes(workspace.run('oras', `${line} --plain-http`.split(' ')))
    await oras(`attach --artifact-type application/example ${image} review.json`)
    await passes(countersign(`sign ${image} --key P-256.key`))
    const { manifests } = JSON.parse(await oras(`discover ${image} --format json`))
    expect(
      manifests.map(({ artifactType }: { artifactType: string }) => artifactType).sort(),
    ).toEqual(['application/example', 'application/vnd.dev.sigstore.bundle.v0.3+json'])
  })

  test('cosign 2 reads a bundle when it is told to', FULL_ONLY, async () => {
    const image = await newImage()
    await passes(countersign(`sign ${image} --key P-256.key`))
    workspace.write('none.json', {
      mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
    })
    await passes(
      cosign(2, `verify ${image} ${UNLOGGED} --new-bundle-format --trusted-root none.json`),
    )
  })

  testVariants(
    [
      ['custom', 'bundle', 'any text\n'],
      ['spdx', 'tag', 'SPDXVersion: SPDX-2.3\n'],
      ['spdxjson', 'bundle', '{"spdxVersion":"SPDX-2.3"}'],
      ['cyclonedx', 'tag', '{"bomFormat":"CycloneDX"}'],
      ['openvex', 'bundle', '{"statements":[]}'],
    ],
    ([type]) => type === 'cyclonedx',
  )('--type %s as %s gives the statement that cosign gives', async (type, layout, text) => {
    const image = await newImage()
    const what = `${image} --key theirs.key --type ${type} --predicate ${workspace.write('p', text)}`
    await passes(cosign(3, `attest ${what} ${OFFLINE} --new-bundle-format=${layout === 'bundle'}`))
    await passes(countersign(`attest ${what} --layout ${layout}`, { env: { COSIGN_PASSWORD: '' } }))
    const line = `verify-attestation ${image} --key theirs.pub --insecure-ignore-tlog --type ${type}`
    const [theirs, ours] = statementsIn(await passes(cosign(layout === 'tag' ? 2 : 3, line))).map(
      (statement) => JSON.parse(statement.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/, 'then')),
    )
    expect(ours).toEqual(theirs)
  })

  testVariants([2, 3] as const, (version) => version === 3)(
    'a key file of cosign %s opens with its password',
    async (version) => {
      const image = await newImage()
      const env = { COSIGN_PASSWORD: 'pässword with spaces' }
      await passes(cosign(version, `generate-key-pair --output-key-prefix v${version}`, env))
      const wrong = await countersign(`sign ${image} --key v${version}.key`, {
        env: { COSIGN_PASSWORD: '' },
      })
      expect(wrong).toMatchObject({
        code: 2,
        stderr: expect.stringContaining(SIGN_SAYS.wrongPassword),
      })
      await passes(countersign(`sign ${image} --key v${version}.key`, { env }))
      await expectVerdict(image, `v${version}.pub`, 'bundle')
    },
  )

  test('a terminal is asked for the password, and does not show it', async () => {
    const image = await newImage()
    const env = { COSIGN_PASSWORD: 'open-sesame' }
    await passes(cosign(3, 'generate-key-pair --output-key-prefix typed', env))
    const line = `sign ${image} --key typed.key`
    const left = await inTerminal(line, 'Password', 'open\\003')
    expect(left).toMatchObject({ code: 2, stdout: expect.stringContaining('interrupted') })
    const screen = await passes(inTerminal(line, 'Password', 'open-sesame\\r'))
    expect(screen).toContain(`${SIGN_SAYS.askPassword('typed.key')}\r\nsigned ${image}`)
    await expectVerdict(image, 'typed.pub', 'bundle')
  })
})
