import { existsSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startKms } from '#cli/emulators/kms/server.ts'
import { utf8 } from '#shared/bytes.ts'
import { pod } from '#test/cluster/parts/objects.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { linkDependencies } from '#test/fakes/install.ts'
import { EMAIL, startIssuer } from '#test/fakes/oidc.ts'
import { signingConfigOf, startSigningServices, TIMESTAMP } from '#test/fakes/signing-services.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { run as runOffline } from '#test/infra/tools.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { INSTALL_MS, installsIn } from './installs.ts'
import { hashFiles, type Install, installWith, serveCommit } from './projects.ts'
import { copyPackedFile, scratch } from './scratch.ts'
import { expectEveryTargetBuilds, initProject } from './targets.ts'
import { startTeam } from './team.ts'

const home = scratch()
const { folder, expectWorking } = installsIn(home)
const workspace = new Workspace()
const SLOW = { timeout: INSTALL_MS }

let commit: Awaited<ReturnType<typeof serveCommit>>
let installs: Record<'the packed file' | 'a git URL' | 'pnpm', Install>
let team: Awaited<ReturnType<typeof startTeam>>

beforeAll(async () => {
  const packed = { spec: `file:${home.path(copyPackedFile(home))}` }
  commit = await serveCommit(home)
  const [fromFile, fromGit, withPnpm] = await Promise.all([
    installWith(home, 'npm', packed),
    installWith(home, 'npm', commit),
    installWith(home, 'pnpm', packed),
  ])
  installs = { 'the packed file': fromFile, 'a git URL': fromGit, pnpm: withPnpm }
  team = await startTeam(workspace, fromFile)
})
afterAll(async () => {
  commit?.close()
  await workspace.close()
})

/** The package's files, and the bundles that it builds from the team's project. */
async function describeInstall(install: Install) {
  const out = folder('bundles').folder
  await team.run(install, `countersign build --out '${out}'`)
  const bundles = hashFiles(out)
  expect(Object.keys(bundles)).toContain('worker/index.mjs')
  return { files: hashFiles(install.root), bundles }
}

describe('the same bytes as from the packed file are installed and built', () => {
  let expected: object
  beforeAll(async () => {
    expected = await describeInstall(installs['the packed file'])
  })

  test.each(['a git URL', 'pnpm'] as const)('with %s', async (name) => {
    expect(await describeInstall(installs[name])).toEqual(expected)
  })

  test('with pnpm and a git URL', { ...FULL_ONLY, ...SLOW }, async () => {
    expect(await describeInstall(await installWith(home, 'pnpm', commit))).toEqual(expected)
  })
})

// Both installs have the same bytes, so one of them is enough for a default run.
describeVariants<[keyof typeof installs, (keyof typeof installs)[]]>([
  ['the packed file', ['a git URL', 'pnpm']],
  ['a git URL', ['the packed file']],
])(
  'installed from %s',
  (name, others) => {
    const run = (line: string) => team.run(installs[name], line)

    test('the quick start works', () => expectWorking(installs[name].program))

    test('trust fetches a trusted root, with which a keyless signature of sign verifies', async () => {
      const issuer = await startIssuer()
      const { url, sigstore, close } = await startSigningServices(issuer)
      const repository = new TufRepository()
      repository.publish({ 'trusted_root.json': utf8(JSON.stringify(sigstore.trustedRoot())) })
      const mirror = await startTufMirror(repository)
      onTestFinished(
        async () => void (await Promise.all([issuer.close(), close(), mirror.close()])),
      )
      const services = { fulcio: url, logs: [[url, 2]] as const, timestamp: url + TIMESTAMP }
      const files = folder('keyless').write({
        'root.json': Buffer.from(repository.root).toString(),
        'services.json': JSON.stringify(signingConfigOf(services)),
      })
      const { pinned } = await team.registry.push('shop/keyless')
      const lines = [
        `cd '${files.folder}'`,
        `countersign trust --mirror ${mirror.url} --root root.json --out trusted.json`,
        `export SIGSTORE_ID_TOKEN=${issuer.token()}`,
        `countersign sign ${pinned} --signing-config services.json --trusted-root trusted.json --plain-http`,
        `countersign verify ${pinned} --certificate-identity ${EMAIL} --certificate-oidc-issuer ${issuer.url} --trusted-root trusted.json --plain-http`,
      ]
      expect(await run(lines.join(' && '))).toMatch(/^verified /m)
    })

    test('sign uses a key in AWS KMS', async () => {
      const kms = await startKms()
      onTestFinished(kms.close)
      await kms.createKey({ alias: 'alias/release', spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const { pinned } = await team.registry.push('shop/kms')
      const key = `--key awskms://${new URL(kms.url).host}/alias/release --kms-endpoint ${kms.url} --region ${kms.region}`
      await run(`countersign sign ${pinned} ${key} --plain-http`)
      expect(await run(`countersign verify ${pinned} ${key} --plain-http`)).toMatch(/^verified /m)
    })

    test('deploy serves a Worker that denies an unsigned image, and that confirms the refreshes of the other installs', async () => {
      await run('npm run deploy')
      for (const other of others) {
        const synced = await team.run(installs[other], 'countersign sync')
        expect(synced, other).toContain('verified list: 1 entry, valid until')
      }
      const { pinned } = await team.registry.push('shop/unsigned')
      const created = await team.plane.kubectl('create --dry-run=server -f -', pod(pinned))
      expect(created.stderr).toContain('Policy signed-images failed')
    })
  },
  INSTALL_MS,
)

test("every target's project pins the commit that it came from, and builds", SLOW, async () => {
  await expectEveryTargetBuilds(home, installs['a git URL'], commit.spec)
})

test("every target's project keeps a packed file, and builds", {
  ...FULL_ONLY,
  ...SLOW,
}, async () => {
  await expectEveryTargetBuilds(
    home,
    installs.pnpm,
    expect.stringMatching(/^file:countersign-.*tgz$/),
  )
})

test('the stack and the osls plugin run from the installed package', {
  ...FULL_ONLY,
  ...SLOW,
}, async () => {
  const project = initProject(home, installs['a git URL'].program, 'aws')
  await linkDependencies(project.folder, installs.pnpm.root)
  const line =
    'npm run build && npx cdk synth --quiet --no-notices --no-lookups && npx osls package'
  const env = { HOME: home.folder, XDG_CONFIG_HOME: home.folder }
  const { code, text } = await runOffline('sh', ['-c', line], { cwd: project.folder, env })
  expect(code, text).toBe(0)
  const written = ['dist/cdk/countersign-infra-prod.template.json', '.serverless/validate.zip']
  expect(written.filter((name) => !existsSync(project.path(name)))).toEqual([])
})
