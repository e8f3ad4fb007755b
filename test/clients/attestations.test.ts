import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { IN_TOTO } from '#shared/signature/dsse.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, pairWith, testVariants } from '#test/runner/variants.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { isCosign31 } from './parts/cosign-version.ts'
import {
  COSIGN_2,
  COSIGN_3,
  COSIGN_3_CONFIGURED,
  isMainWriter,
  KEY_TYPES,
  LACKS_SIGNERS,
  type Pushed,
  type Signers,
  startSigners,
  WRITERS,
  type Writer,
} from './parts/evidence.ts'
import { ATTESTED, type Expected, type Judge, SIGNED, startJudges } from './parts/judges.ts'
import { ORAS_COPY, REGISTRIES } from './parts/registries.ts'
import { ONE_BIT, ONE_MORE_MEMBER, transplant, UNCHANGED } from './parts/tamper.ts'

const OWN = 'https://example.com/scan/v1'
const CLEAN = 'extractPayload(i, attestations.a).predicate.scanner.version == "clean"'
const READS_NO_PAYLOAD =
  'cosign accepts any attestation that verifies, and the policy reads the newest'
const ANY_BUNDLE_SIGNS =
  'cosign up to 3.0 takes any bundle by the key for a signature, even a failed scan'

describe.skipIf(LACKS_SIGNERS)('attestations', () => {
  let workspace: Workspace
  let signers: Signers
  let judge: Judge

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    await signers.importKey('stranger', KEY_TYPES.p256())
    const cosign = { key: { data: await signers.importKey('ours', KEY_TYPES.p256()) } }
    judge = await startJudges(workspace, Object.values(signers.hosts), {
      vuln: { cosign, type: 'vuln', expressions: [ATTESTED, CLEAN] },
      own: { cosign, type: OWN, expressions: [ATTESTED, CLEAN] },
      nightly: { cosign, type: 'vuln', expressions: [SIGNED, ATTESTED, CLEAN] },
      signed: { cosign },
      referrer: { cosign, kind: 'referrer', type: IN_TOTO, expressions: [ATTESTED, CLEAN] },
      platforms: { cosign, kind: 'referrer', type: OWN, expressions: [ATTESTED] },
    })
  })
  afterAll(() => workspace.close())

  /** Attests a scan that found this, and that ended on this day of 2025. */
  async function scan(
    writer: Writer,
    { reference }: Pushed,
    version: string,
    day = 1,
    flags = '--key=ours.key --type=vuln',
  ) {
    const at = new Date(Date.UTC(2025, 0, day))
    const file = workspace.write('scan.json', {
      scanner: { version },
      metadata: { scanStartedOn: at, scanFinishedOn: at },
    })
    await signers.write(writer, `attest ${flags} --predicate=${file}`, reference)
  }

  const agree = (writer: Writer, { reference }: Pushed, expected: Expected, type = 'vuln') =>
    judge(
      reference,
      signers.read(writer, `verify-attestation --key=ours.pub --type=${type}`, reference),
      expected,
    )

  /** Has oras attach a statement as Docker does, and gives the reference of the referrer. */
  async function attach({ name, reference }: Pushed, version = 'clean'): Promise<string> {
    workspace.write('statement.json', { predicateType: OWN, predicate: { scanner: { version } } })
    const flags = `--plain-http --format=json --artifact-type=${IN_TOTO} --annotation=in-toto.io/predicate-type=${OWN}`
    const attached = await signers.run('oras', `attach ${flags} ${reference} statement.json`)
    return `${name}@${JSON.parse(succeeded(attached).stdout).digest}`
  }

  describe.each(REGISTRIES)('on %s', (registry) => {
    const isPaired = pairWith(REGISTRIES, registry)
    const isMain = (writer: Writer, at: number) => isPaired(writer, at) && isMainWriter(writer)

    describeVariants(WRITERS.toReversed(), isMain)(
      'a referrer by oras that $name signs',
      (writer) => {
        const sign = (referrer: string, key = 'ours') =>
          signers.write(writer, `sign --key=${key}.key`, referrer)
        const byCosign = (referrer: string) =>
          signers.read(writer, 'verify --key=ours.pub', referrer)

        test('counts with the right key only, and its payload is read', async () => {
          const [good, bad] = [
            await signers.push(registry, 'referrer'),
            await signers.push(registry, 'referrer'),
          ]
          const [ours, theirs] = [await attach(good), await attach(bad)]
          await attach(good, 'unsigned')
          await Promise.all([sign(ours), sign(theirs, 'stranger')])
          await judge(good.reference, byCosign(ours), { good: true })
          await judge(bad.reference, byCosign(theirs), {
            good: false,
            says: SIGNATURE_SAYS.wrongKey('.*'),
          })
        })

        test.each([
          { name: 'counts for an index if every platform has one', good: true },
          {
            name: 'does not if one is unsigned',
            good: false,
            says: new RegExp(`linux/arm64".*${SIGNATURE_SAYS.unsignedReferrer.source}`, 's'),
          },
        ])('$name', async ({ good, says }) => {
          const { target, holding } = signers.at(registry, 'platforms')
          const { index, platforms } = await pushMultiArchImage(target, { text: 'a', tag: '1' })
          await sign(await attach(holding(platforms.amd64)))
          const second = await attach(holding(platforms.arm64))
          if (good) await sign(second)
          await judge(holding(index).reference, byCosign(second), { good, says })
        })
      },
    )

    describeVariants(
      [...WRITERS.filter(({ layout }) => layout !== 'oci-1-1'), COSIGN_3_CONFIGURED],
      isMain,
    )('with $name', (writer) => {
      let good: Pushed
      beforeAll(async () => {
        good = await signers.push(registry, 'vuln')
        await scan(writer, good, 'clean')
      })

      test('one counts', () => agree(writer, good, { good: true }))

      test.each([
        { name: 'with one bit changed', change: ONE_BIT, says: SIGNATURE_SAYS.wrongKey('.*') },
        {
          name: 'with a changed statement',
          change: ONE_MORE_MEMBER,
          says: SIGNATURE_SAYS.wrongKey('.*'),
        },
        {
          name: 'of another image',
          change: UNCHANGED,
          text: 'another',
          says: SIGNATURE_SAYS.otherSubject,
        },
      ])('one $name does not', async ({ change, text, says }) => {
        const bad = await signers.push(registry, 'vuln', text)
        await transplant(good, bad, writer, change, 'att')
        await agree(writer, bad, { good: false, says })
      })

      test.each([
        {
          name: 'by another key',
          flags: '--key=stranger.key --type=vuln',
          says: SIGNATURE_SAYS.wrongKey('.*'),
        },
        {
          name: 'of another type',
          flags: `--key=ours.key --type=${OWN}`,
          says: SIGNATURE_SAYS.otherType('https://example.com/scan/v1'),
        },
      ])('one $name does not', async ({ flags, says }) => {
        const image = await signers.push(registry, 'vuln')
        await scan(writer, image, 'clean', 1, flags)
        await agree(writer, image, { good: false, says })
      })

      test('one is no signature', async () => {
        const image = await signers.push(registry, 'signed')
        await transplant(good, image, writer, UNCHANGED, 'att')
        await judge(
          image.reference,
          signers.read(writer, 'verify --key=ours.pub', image.reference),
          {
            good: false,
            says: SIGNATURE_SAYS.unsigned,
            cosignDiffers:
              writer.layout === 'bundle' && !isCosign31(writer) ? ANY_BUNDLE_SIGNS : undefined,
          },
        )
      })
    })

    describeVariants([COSIGN_2, COSIGN_3, COSIGN_3_CONFIGURED], isMain)(
      'of three by $name',
      (writer) => {
        const newestIs = (version: string): Expected =>
          version === 'clean'
            ? { good: true }
            : { good: false, says: /not extractPayload/, cosignDiffers: READS_NO_PAYLOAD }
        const ROWS = [
          { newest: 'clean', others: 'critical' },
          { newest: 'critical', others: 'clean' },
        ]

        test.each(ROWS)(
          'the latest scan is read, though attested second: $newest',
          async ({ newest, others }) => {
            const image = await signers.push(registry, 'vuln')
            for (const day of [1, 3, 2]) await scan(writer, image, day === 3 ? newest : others, day)
            await agree(writer, image, newestIs(newest))
          },
        )

        testVariants(ROWS, ({ newest }) => newest === 'critical')(
          'the last is read where no time is signed: $newest',
          async ({ newest, others }) => {
            const image = await signers.push(registry, 'own')
            const flags = `--key=ours.key --type=${OWN}`
            for (const day of [1, 2]) await scan(writer, image, others, day, flags)
            // cosign dates a referrer to the second.
            const second = () => Math.floor(Date.now() / 1000)
            const before = second()
            await expect.poll(second).toBeGreaterThan(before)
            await scan(writer, image, newest, 3, flags)
            await agree(writer, image, newestIs(newest), OWN)
          },
        )
      },
    )
  })

  test(
    'among a hundred, the signature and the newest are found, also in a copy',
    FULL_ONLY,
    async () => {
      const image = await signers.push('docker-registry', 'nightly')
      await signers.write(COSIGN_3, 'sign --key=ours.key', image.reference)
      for (let day = 1; day <= 100; day++)
        await scan(
          day % 2 ? COSIGN_3 : COSIGN_3_CONFIGURED,
          image,
          day === 100 ? 'clean' : 'critical',
          day,
        )
      await agree(COSIGN_3, image, { good: true })
      const copy = signers.at('olareg', 'nightly').holding(image.descriptor)
      succeeded(await signers.run('oras', `${ORAS_COPY} ${image.reference} ${copy.name}:1`))
      await agree(COSIGN_3, copy, { good: true })
    },
  )
})
