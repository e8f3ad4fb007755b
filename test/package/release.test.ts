// @module-tag full
import { createHash } from 'node:crypto'
import { cpSync, existsSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { packageVersion } from '#cli/common/package.ts'
import { CLI } from '#test/clients/parts/judges.ts'
import { serveRegistry } from '#test/clients/parts/registries.ts'
import { serveSigstore } from '#test/clients/parts/sigstore-services.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { EMAIL, startIssuer } from '#test/fakes/oidc.ts'
import { signingConfigOf } from '#test/fakes/signing-services.ts'
import { copySources, Scratch, scratch } from './scratch.ts'

const VERSION = packageVersion()
const PACKED = `countersign-${VERSION}.tgz`
const INSTALLED = 'usr/local/lib/node_modules/countersign'

const home = scratch()
const clone = new Scratch(home.folder, 'clone-')
const workspace = new Workspace()
afterAll(() => workspace.close())

let host: string
let issuer: Awaited<ReturnType<typeof startIssuer>>

const output = async (program: string, line: string) =>
  succeeded(await workspace.run(program, line.split(' '))).stdout.trim()
const inWorkspace = (name: string) => `${workspace.folder}/${name}`

function release(tag: string, repository: string) {
  const args = [tag, repository, `${host}/base:1`, home.path(`out/${repository}`)]
  const services = ['signing-config', 'trusted-root'].map(
    (name) => `--${name}=${inWorkspace(`${name}.json`)}`,
  )
  // The suite has built dist, so `npm pack` need not.
  const env = {
    SIGSTORE_ID_TOKEN: issuer.token({ email: EMAIL }),
    npm_config_ignore_scripts: 'true',
  }
  return clone.start(clone.path('infra/scripts/release.sh'), [...args, ...services], env)
}

/** Pushes a base image for both architectures. Like Node's, it has an entrypoint and a command. */
async function pushBase(): Promise<void> {
  workspace.write('etc/os-release', 'ID=test')
  await output('tar', '-cf base.tar etc')
  await output('crane', `append --oci-empty-base -f base.tar -t ${host}/base:empty`)
  for (const arch of ['amd64', 'arm64']) {
    const settings = `--set-platform linux/${arch} --entrypoint start.sh --cmd node`
    await output('crane', `mutate ${host}/base:empty ${settings} -t ${host}/base:${arch}`)
  }
  await output(
    'crane',
    `index append -m ${host}/base:amd64 -m ${host}/base:arm64 -t ${host}/base:1`,
  )
}

beforeAll(async () => {
  host = await serveRegistry(workspace, 'docker-registry')
  issuer = await startIssuer()
  workspace.onClose(issuer.close)
  const { fulcio, rekor, timestamps, trustedRoot } = await serveSigstore(workspace, issuer.url)
  workspace.write('trusted-root.json', trustedRoot)
  const services = signingConfigOf({ fulcio, logs: [[rekor, 2]], timestamp: timestamps })
  workspace.write('signing-config.json', services)
  await pushBase()

  copySources(clone)
  cpSync(`${ROOT}/dist`, clone.path('dist'), { recursive: true })
  symlinkSync(`${ROOT}/node_modules`, clone.path('node_modules'))
  clone.output('npm', 'pkg', 'delete', 'scripts.prepare')
  clone.output('git', 'init')
  clone.output('git', 'commit', '--allow-empty', '--message=release')
})

describe('the release script', () => {
  test.each([
    ['a tag of another version', 'v9.8.6', `## 9.8.6\n## ${VERSION}\n`, 'package.json has version'],
    ['a tag without its v', VERSION, `## ${VERSION}\n`, `tag it v${VERSION}`],
    ['a version that the changelog lacks', `v${VERSION}`, `## ${VERSION}-rc.1\n`, 'no heading'],
  ])('refuses %s, and pushes nothing', async (_, tag, changelog, message) => {
    clone.write({ 'CHANGELOG.md': changelog })
    const ended = await release(tag, `${host}/refused`)
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
    expect(await output('crane', `catalog ${host}`)).not.toContain('refused')
  })

  test('stops if it cannot tell whether the version is released', async () => {
    clone.write({ 'CHANGELOG.md': `## ${VERSION}\n` })
    const ended = await release(`v${VERSION}`, `127.0.0.1:${await closedPort()}/down`)
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('cannot tell') })
  })
})

describe('a release', () => {
  let repository: string
  const made = (name: string) => home.path(`out/${repository}/${name}`)
  const identity = (email: string) =>
    `--certificate-identity=${email} --certificate-oidc-issuer=${issuer.url} --trusted-root=trusted-root.json --insecure-ignore-sct`

  async function unpackImage(arch: string): Promise<Scratch> {
    const root = new Scratch(home.folder, `${arch}-`)
    await output('crane', `export --platform linux/${arch} ${repository}:${VERSION} ${arch}.tar`)
    root.output('tar', '-xpf', inWorkspace(`${arch}.tar`))
    return root
  }

  beforeAll(async () => {
    repository = `${host}/team/countersign`
    clone.write({ 'CHANGELOG.md': `## ${VERSION}\n` })
    succeeded(await release(`v${VERSION}`, repository))
  })

  test.each([
    ['image', ''],
    ['package', '/package'],
    ['chart', '/charts/countersign'],
  ])('has a signed %s, for cosign and for countersign verify', async (_, below) => {
    const reference = `${repository}${below}:${VERSION}`
    const verify = (email: string) =>
      workspace.run(process.execPath, [
        CLI,
        ...`verify ${reference} ${identity(email)} --plain-http`.split(' '),
      ])
    expect(await verify(EMAIL)).toMatchObject({ code: 0 })
    expect(await verify('other@example.com')).toMatchObject({ code: 1 })
    await output('cosign', `verify ${identity(EMAIL)} --use-signed-timestamps ${reference}`)
    const digest = await output('crane', `digest ${reference}`)
    expect(readFileSync(made('references.txt'), 'utf8')).toContain(`${below}@${digest}\n`)
  })

  test.each(['', '/package'])('attests the SBOM of countersign%s', async (below) => {
    const flags = `${identity(EMAIL)} --use-signed-timestamps --type cyclonedx`
    const verified = await output(
      'cosign',
      `verify-attestation ${flags} ${repository}${below}:${VERSION}`,
    )
    const { predicate } = JSON.parse(Buffer.from(JSON.parse(verified).payload, 'base64').toString())
    expect(predicate).toEqual(
      JSON.parse(readFileSync(made(`countersign-${VERSION}.cdx.json`), 'utf8')),
    )
  })

  test('has the same packed file in the registry as on its page', async () => {
    await output('oras', `pull --plain-http ${repository}/package:${VERSION}`)
    const sum = createHash('sha256')
      .update(readFileSync(inWorkspace(PACKED)))
      .digest('hex')
    expect(readFileSync(made('SHA256SUMS'), 'utf8')).toContain(`${sum}  ${PACKED}\n`)
  })

  test('has a chart that names the image by its digest', async () => {
    const chart = `--plain-http --version ${VERSION} oci://${repository}/charts/countersign`
    const digest = await output('crane', `digest ${repository}:${VERSION}`)
    const { image } = parse(
      (await output('helm', `show values ${chart}`)).replace(/^(Pulled|Digest): .*/gm, ''),
    )
    expect(image).toMatchObject({ repository, digest })
    expect(await output('helm', `show chart ${chart}`)).toContain(`appVersion: ${VERSION}\n`)
  })

  test.each([
    ['amd64', 'x64'],
    ['arm64', 'arm64'],
  ])('has an image for %s with what the SBOM lists, and no root user', async (arch, cpu) => {
    const { architecture, config } = JSON.parse(
      await output('crane', `config --platform linux/${arch} ${repository}:${VERSION}`),
    )
    expect({ architecture, ...config }).toMatchObject({
      architecture: arch,
      Entrypoint: ['countersign'],
      Cmd: ['--help'],
      User: '1000:1000',
    })
    const root = await unpackImage(arch)
    expect(existsSync(root.path('etc/os-release'))).toBe(true)
    const names = readdirSync(root.path('usr'), { recursive: true, encoding: 'utf8' })
    expect(names.filter((name) => !(statSync(root.path(`usr/${name}`)).mode & 0o004))).toEqual([])

    expect(readFileSync(root.path(`${INSTALLED}/dist/sbom.cdx.json`), 'utf8')).toBe(
      readFileSync(made(`countersign-${VERSION}.cdx.json`), 'utf8'),
    )
    expect(names.filter((name) => name.includes('countersign/node_modules'))).toEqual([])

    if (cpu !== process.arch) return
    // The base has no Node, so the entrypoint runs with this machine's.
    const env = { PATH: `${root.path('usr/local/bin')}:${process.env.PATH}` }
    const project = new Scratch(home.folder, 'project-')
    const run = (...args: string[]) =>
      succeeded(project.run(config.Entrypoint[0], args, env)).stdout
    expect(run('--version')).toBe(`${VERSION}\n`)
    run('init', '--local-key')
    expect(run('build')).toContain('1 policy')
  })

  test('cannot be made twice', async () => {
    home.output('mv', made(''), home.path('first'))
    const ended = await release(`v${VERSION}`, repository)
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('already released') })
  })
})
