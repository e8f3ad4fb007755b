import { afterAll, beforeAll, describe, test } from 'vitest'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, pairWith } from '#test/runner/variants.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import {
  COSIGN_2,
  COSIGN_2_BUNDLES,
  COSIGN_3,
  isMainWriter,
  KEY_TYPES,
  LACKS_SIGNERS,
  type Pushed,
  type Signers,
  startSigners,
  WRITERS,
  type Writer,
} from './parts/evidence.ts'
import { type Expected, type Judge, type Rule, startJudges } from './parts/judges.ts'
import { ORAS_COPY, REGISTRIES } from './parts/registries.ts'
import { ONE_BIT, ONE_MORE_MEMBER, transplant, UNCHANGED } from './parts/tamper.ts'

/** cosign up to 3.0 assumes SHA-256 when it verifies, although it signs with the hash of the curve. */
const HASH_FLAGS: Record<string, string> = {
  p384: '--signature-digest-algorithm=sha384',
  p521: '--signature-digest-algorithm=sha512',
}
const DROPS_ANNOTATIONS: Expected = {
  good: false,
  says: SIGNATURE_SAYS.otherAnnotation('stage', 'nothing', 'prod'),
  cosignDiffers: 'with bundles, cosign 2.6 neither signs annotations nor checks them',
}

describe.skipIf(LACKS_SIGNERS)('cosign, verify and dev', () => {
  let workspace: Workspace
  let signers: Signers
  let judge: Judge

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    const rules: Record<string, Rule> = {}
    for (const [name, generate] of Object.entries({ ...KEY_TYPES, stranger: KEY_TYPES.p256 })) {
      rules[name] = { cosign: { key: { data: await signers.importKey(name, generate()) } } }
    }
    rules.annotated = { cosign: { ...rules.p256!.cosign, annotations: { stage: 'prod' } } }
    judge = await startJudges(workspace, Object.values(signers.hosts), rules)
  })
  afterAll(() => workspace.close())

  const agree = (
    writer: Writer,
    { reference }: Pushed,
    expected: Expected,
    key = 'p256',
    flags = '',
  ) =>
    judge(
      reference,
      signers.read(writer, `verify --key=${key}.pub ${HASH_FLAGS[key] ?? ''} ${flags}`, reference),
      expected,
    )

  describe.each(REGISTRIES)('on %s', (registry) => {
    // A registry does not read what it stores, so one of them gets every kind of key.
    const keys = registry === 'olareg' ? ['p256', 'p384', 'p521', 'rsa3072'] : ['p256']

    const isPaired = pairWith(REGISTRIES, registry)
    const isMain = (writer: Writer, at: number) =>
      isPaired(writer, at) && (isMainWriter(writer) || writer.layout === 'oci-1-1')

    describeVariants(WRITERS, isMain)('with $name', (writer) => {
      const further = isMainWriter(writer) ? {} : FULL_ONLY
      const signed = async (folder: string, flags = '--key=p256.key') => {
        const image = await signers.push(registry, folder)
        await signers.write(writer, `sign ${flags}`, image.reference)
        return image
      }

      describeVariants(keys, (key) => key === 'p256' || (key === 'rsa3072' && writer === COSIGN_3))(
        'a signature by %s',
        (key) => {
          let good: Pushed
          beforeAll(async () => {
            good = await signed(key, `--key=${key}.key`)
          })

          test('counts', () => agree(writer, good, { good: true }, key))

          test.each([
            { name: 'with one bit changed', change: ONE_BIT, says: SIGNATURE_SAYS.wrongKey('.*') },
            {
              name: 'over a changed payload',
              change: ONE_MORE_MEMBER,
              says: SIGNATURE_SAYS.wrongKey('.*'),
            },
            {
              name: 'moved to another image',
              change: UNCHANGED,
              text: 'another',
              says: SIGNATURE_SAYS.otherImage('.*', ''),
            },
          ])('$name does not', async ({ change, text, says }) => {
            const bad = await signers.push(registry, key, text)
            await transplant(good, bad, writer, change)
            await agree(writer, bad, { good: false, says }, key)
          })
        },
      )

      test('a signature that was moved unchanged to the same image counts', further, async () => {
        const same = await signers.push(registry, 'p256')
        await transplant(await signed('p256'), same, writer, UNCHANGED)
        await agree(writer, same, { good: true })
      })

      test('a signature by another key counts only beside ours', further, async () => {
        const image = await signed('p256', '--key=stranger.key')
        await agree(writer, image, { good: false, says: SIGNATURE_SAYS.wrongKey('.*') })
        const both = await signed('p256', '--key=stranger.key')
        await signers.write(writer, 'sign --key=p256.key', both.reference)
        // Of OCI 1.1 signatures cosign reads only the last listed, which may be either key's.
        const keys = writer.layout === 'oci-1-1' ? ['p256', 'stranger'] : ['p256']
        const reads = keys.map((key) =>
          signers.read(writer, `verify --key=${key}.pub`, both.reference),
        )
        const byCosign = Promise.all(reads).then(
          (all) => all.find(({ code }) => code === 0) ?? all[0]!,
        )
        await judge(both.reference, byCosign, { good: true })
      })

      test('what is signed with Ed25519 verifies nowhere, being Ed25519ph', further, async () => {
        const image = await signed('ed25519', '--key=ed25519.key')
        await agree(
          writer,
          image,
          {
            good: false,
            isUnsupported: true,
            says: `${SIGNATURE_SAYS.prehashed}.*; ${SIGNATURE_SAYS.useOtherKey}`,
          },
          'ed25519',
        )
      })

      test.each([
        { flags: '-a stage=prod -a team=shop', good: true },
        {
          flags: '-a stage=test',
          good: false,
          says: SIGNATURE_SAYS.otherAnnotation('stage', '"test"', 'prod'),
        },
        {
          flags: '',
          good: false,
          says: SIGNATURE_SAYS.otherAnnotation('stage', 'nothing', 'prod'),
        },
      ])(
        'signed with "$flags", the annotation is there: $good',
        further,
        async ({ flags, ...usual }) => {
          const expected = writer === COSIGN_2_BUNDLES ? DROPS_ANNOTATIONS : usual
          await agree(
            writer,
            await signed('annotated', `--key=p256.key ${flags}`),
            expected,
            'p256',
            '-a stage=prod',
          )
        },
      )
    })

    describeVariants([COSIGN_2, COSIGN_3], pairWith(REGISTRIES, registry))(
      'with $name',
      (writer) => {
        test('an unsigned image has no signature', async () => {
          await agree(writer, await signers.push(registry, 'p256'), {
            good: false,
            says: SIGNATURE_SAYS.unsigned,
          })
        })

        test.each([
          { flags: '', platform: { good: false, says: SIGNATURE_SAYS.unsigned } },
          { flags: '--recursive', platform: { good: true } },
        ])(
          'an index signed with "$flags" counts, and its platforms: $platform.good',
          async ({ flags, platform }) => {
            const { target, holding } = signers.at(registry, 'p256')
            const { index, platforms } = await pushMultiArchImage(target, { text: 'two', tag: '1' })
            await signers.write(writer, `sign --key=p256.key ${flags}`, holding(index).reference)
            await agree(
              writer,
              { ...holding(index), reference: `${holding(index).name}:1` },
              { good: true },
            )
            await agree(writer, holding(platforms.arm64), platform)
          },
        )

        test.each([
          { program: 'cosign', command: 'copy', carries: 'tag' },
          { program: 'oras', command: ORAS_COPY, carries: 'bundle' },
        ])(
          '$program copies a signature to the other registry if it is a $carries',
          async ({ program, command, carries }) => {
            const image = await signers.push(registry, 'p256')
            await signers.write(writer, 'sign --key=p256.key', image.reference)
            const other = REGISTRIES.find((each) => each !== registry)!
            const copy = signers.at(other, 'p256').holding(image.descriptor)
            succeeded(await signers.run(program, `${command} ${image.reference} ${copy.name}:1`))
            await agree(writer, copy, { good: writer.layout === carries })
          },
        )
      },
    )
  })
})
