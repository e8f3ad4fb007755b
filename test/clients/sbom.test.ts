// @module-tag full

import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { startWorker } from '#test/contract/runtimes/workerd.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import {
  COSIGN_2,
  COSIGN_3_CONFIGURED,
  KEY_TYPES,
  LACKS_SIGNERS,
  type Signers,
  startSigners,
  type Writer,
} from './parts/evidence.ts'
import {
  ATTESTED,
  admit,
  CLI,
  type Judge,
  type Post,
  postTo,
  SIGNED,
  startJudges,
} from './parts/judges.ts'
import { REGISTRIES } from './parts/registries.ts'
import { sbomOf } from './parts/sbom.ts'

const SEAL = Buffer.alloc(32, 7).toString('base64')
const READ = 'extractPayload(i, attestations.a).predicate.packages.exists(p, p.name == "last")'

describe.skipIf(LACKS_SIGNERS)('a large SBOM', () => {
  let workspace: Workspace
  let signers: Signers
  let judge: Judge
  let lambda: Post
  let worker: Post

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    const cosign = { key: { data: await signers.importKey('ours', KEY_TYPES.p256()) } }
    const sbom = { cosign, type: 'spdxjson', expressions: [ATTESTED, READ] }
    judge = await startJudges(workspace, Object.values(signers.hosts), {
      sbom,
      scanned: {
        cosign,
        type: 'vuln',
        expressions: [SIGNED, ATTESTED, 'has(extractPayload(i, attestations.a).predicate)'],
      },
    })
    succeeded(
      await workspace.run(process.execPath, [
        CLI,
        'build',
        '--config=countersign.yaml',
        '--out=built',
      ]),
    )
    const entry = (name: string) => path.join(workspace.folder, 'built', name, 'index.mjs')
    const start = (phase: string) =>
      startLambda({
        entry: entry(`lambda/${phase}`),
        env: { SEAL },
        frontDoor: 'http-api',
        timeoutMs: 35_000,
      })
    const phases = { mutate: await start('mutate'), validate: await start('validate') }
    const workerd = await startWorker(entry('worker'), { SEAL })
    for (const { close } of [phases.mutate, phases.validate, workerd]) workspace.onClose(close)
    lambda = postTo((phase) => phases[phase].url)
    worker = postTo(() => workerd.url)
  })
  afterAll(() => workspace.close())

  async function attested(writer: Writer, registry: keyof Signers['hosts'], megabytes: number) {
    const { reference } = await signers.push(registry, 'sbom')
    const file = workspace.write('sbom.json', sbomOf(megabytes * 1e6))
    await signers.write(
      writer,
      `attest --key=ours.key --type=spdxjson --predicate=${file}`,
      reference,
    )
    return reference
  }

  test.each(REGISTRIES)(
    'on %s is not fetched for the signature or a scan, whatever its annotation',
    async (registry) => {
      const { reference } = await signers.push(registry, 'scanned')
      const write = (command: string) =>
        signers.write(COSIGN_3_CONFIGURED, `${command} --key=ours.key`, reference)
      await write('sign')
      await write(`attest --type=vuln --predicate=${workspace.write('scan.json', {})}`)
      await write(`attest --type=spdxjson --predicate=${workspace.write('sbom.json', sbomOf(7e6))}`)
      // It is beyond the bound of Workers, so taken for a newer scan it would be an error.
      expect(await admit(worker, reference)).toEqual({ allowed: true, said: '' })
    },
  )

  describe.each([
    { writer: COSIGN_2, registry: 'docker-registry' },
    { writer: COSIGN_3_CONFIGURED, registry: 'olareg' },
  ] as const)('by $writer.name on $registry', ({ writer, registry }) => {
    let large: string
    beforeAll(async () => {
      large = await attested(writer, registry, 20)
    })

    test('of 20 MB is read by cosign, verify and dev', async () => {
      await judge(
        large,
        signers.read(writer, 'verify-attestation --key=ours.pub --type=spdxjson', large),
        { good: true },
      )
    })

    test('of 20 MB is read on Lambda, also when its verdict is cached', async () => {
      expect([await admit(lambda, large), await admit(lambda, large)]).toEqual(
        Array(2).fill({ allowed: true, said: '' }),
      )
    })

    test('of 20 MB is refused on Workers, which names the bound', async () => {
      expect(await admit(worker, large)).toEqual({
        allowed: false,
        said: expect.stringMatching(`^Policy sbom error: .*${SIGNATURE_SAYS.tooLarge(8)}`),
      })
    })

    test('of 6 MB is read on Workers', async () => {
      expect(await admit(worker, await attested(writer, registry, 6))).toEqual({
        allowed: true,
        said: '',
      })
    })
  })
})
