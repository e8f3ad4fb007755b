import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { COSIGN_2, LACKS_SIGNERS, type Signers, startSigners } from './parts/evidence.ts'
import { writeProject } from './parts/judges.ts'

const root = mintRoot()
const leaf = mint({ issuer: root })
const FILES = { KEY: 'ours.key', CERTIFICATE: 'leaf.crt', CHAIN: 'root.crt' }

/** Each row has the folder of its policy, and how the platforms were signed, with `@` for the registry. */
const SIGNERS = {
  'a key': ['key', 'cosign2 sign'],
  'annotations and another repository': [
    'elsewhere',
    'COSIGN_REPOSITORY=@/signatures cosign2 sign -a stage=prod',
  ],
  'a certificate': ['chain', 'cosign2 sign --certificate leaf.crt --certificate-chain root.crt'],
  'a tag prefix': ['prefix', 'cosign2 sign --attachment-tag-prefix sig-'],
} as const

describe.skipIf(LACKS_SIGNERS)('the command that verify advises for an unsigned index', () => {
  let workspace: Workspace
  let signers: Signers
  let config: string

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    workspace.write(FILES.CERTIFICATE, pemOf(leaf))
    workspace.write(FILES.CHAIN, pemOf(root))
    const key = { data: await signers.importKey('ours', leaf.keys) }
    const repository = `${signers.hosts.olareg}/signatures`
    config = writeProject(workspace, Object.values(signers.hosts), {
      key: { cosign: { key } },
      elsewhere: { cosign: { key, annotations: { stage: 'prod' }, source: { repository } } },
      chain: { cosign: { certificate: { certChain: { value: pemOf(root) } } } },
      prefix: { cosign: { key, source: { tagPrefix: 'sig-' } } },
    })
  })
  afterAll(() => workspace.close())

  async function verify(image: string) {
    const { code, out } = await countersign(['verify', image, `--config=${config}`, '-o', 'json'], {
      env: { HOME: workspace.folder },
    })
    return { code, report: JSON.parse(out) }
  }

  /** Pushes an index of which only one image is signed, and gives it with the advised command. */
  async function getAdvice(
    signer: keyof typeof SIGNERS,
    registry: keyof Signers['hosts'] = 'olareg',
  ) {
    const [folder, line] = SIGNERS[signer]
    const { target, holding } = signers.at(registry, folder)
    const { index, platforms } = await pushMultiArchImage(target, { text: signer, tag: '1' })
    const sign = line.replace('@', signers.hosts.olareg)
    const platform = holding(platforms.amd64).reference
    succeeded(await signers.runInShell(`${sign} --key ours.key --tlog-upload=false ${platform}`))
    const image = holding(index).reference
    const { code, report } = await verify(image)
    expect(code).toBe(1)
    const command: string = report.attestors[0].index.command.replaceAll(
      /\b(KEY|CERTIFICATE|CHAIN)\b/g,
      (word: keyof typeof FILES) => FILES[word],
    )
    return { image, command }
  }

  testVariants(['a key', 'annotations and another repository', 'a certificate'] as const)(
    'signs with %s, without a public service and without a deprecated flag',
    async (signer) => {
      const { image, command } = await getAdvice(signer)
      const { stdout, stderr } = succeeded(await signers.runInShell(command))
      expect(stdout + stderr).not.toMatch(/deprecated/i)
      expect((await verify(image)).code).toBe(0)
    },
  )

  test('signs in a registry without the referrers API', FULL_ONLY, async () => {
    const { image, command } = await getAdvice('a key', 'docker-registry')
    succeeded(await signers.runInShell(command))
    expect((await verify(image)).code).toBe(0)
  })

  test('signs under a tag prefix, for which cosign has only deprecated flags', async () => {
    const { image, command } = await getAdvice('a tag prefix')
    succeeded(await signers.runInShell(command))
    expect((await verify(image)).code).toBe(0)
  })

  test('is refused by cosign 2, which signs with the flag that the text names', async () => {
    const { image, command } = await getAdvice('a key')
    const older = command.replaceAll('cosign ', `${COSIGN_2.program} `)
    expect((await signers.runInShell(older)).code).toBe(1)
    expect((await verify(image)).code).toBe(1)
    succeeded(
      await signers.runInShell(older.replace(/--signing-config \S+/, '--tlog-upload=false')),
    )
    expect((await verify(image)).code).toBe(0)
  })
})
