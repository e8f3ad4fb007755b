import { generateKeyPairSync } from 'node:crypto'
import { chmodSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { type Document, parse, parseDocument, stringify } from 'yaml'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { ROOT } from '#test/docs/pages.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import type { Cloud } from '../aws/cloud.ts'
import type { Deployed } from '../functions.ts'
import { workload } from '../objects.ts'
import { CLI } from '../programs.ts'
import { waitForRbac } from '../rbac.ts'
import type { Stage } from '../stage.ts'
import { type Result, succeeded } from '../workspace.ts'
import { type Key, SIGNING_ALIAS } from './builds.ts'
import { openPlatform, PHASES } from './platform.ts'
import type { Variant } from './story.ts'
import { locateKind, OWN } from './workloads.ts'

export const POLICY = 'policies/signed-images.yaml'

/** The message of the policy that `init` writes. A denial has no code that tells its cause. */
export const NOT_SIGNED = ADMISSION_SAYS.notSignedBy(ADMISSION_SAYS.projectKey)

/** With a pin by URL, `init` spends no time on packing. This checkout is linked in as the package. */
const PIN = 'https://packages.example.com/countersign.tgz'

const COMMAND = 'node_modules/.bin/countersign'

/** By function: its code and its settings. */
type Version = ReadonlyMap<string, Deployed>

export type StoryProject = Awaited<ReturnType<typeof initProject>>

/** Runs the built `init --target terraform` in the workspace, and tells it only of the registry and of the company's key. */
export async function initProject(
  stage: Stage,
  cloud: Cloud,
  { uploads, hasDefaultDeny }: Pick<Variant, 'uploads' | 'hasDefaultDeny'>,
) {
  const { workspace, registry, plane } = stage
  const { functions } = cloud
  const platform = openPlatform(workspace, cloud)
  const inside = (name: string) => path.join(workspace.folder, name)
  const read = (name: string) => readFileSync(inside(name), 'utf8')
  const run = (line: string) => workspace.run(inside(COMMAND), line.split(' '))

  /** Changes a YAML file as an editor would, and keeps the rest of it. */
  function edit(name: string, change: (document: Document) => void): void {
    const document = parseDocument(read(name))
    change(document)
    workspace.write(name, document.toString())
  }

  async function deploy(...flags: string[]): Promise<Result> {
    const result = await platform.deploy(...flags)
    await reachFunctions()
    return result
  }

  async function upload(): Promise<void> {
    const endpoint = await created
    edit('countersign.yaml', (config) => config.set('endpoint', endpoint))
    await platform.upload()
    await reachFunctions()
  }

  /** Gives the config's Function URLs their addresses, as DNS would. */
  async function reachFunctions(): Promise<void> {
    const { endpoint } = parse(read('countersign.yaml'))
    for (const phase of PHASES) cloud.route(endpoint[phase] ?? endpoint)
    await warmUp()
  }

  /** Builds the project without deploying it. The version has the settings of the one that runs. */
  async function build(): Promise<Version> {
    succeeded(await run('build --out by-hand'))
    const folder = inside('by-hand/lambda')
    return new Map([...functions.listDeployed()].map(([name, each]) => [name, { ...each, folder }]))
  }

  /** Starts new instances of both functions or `only` some, which remember no tag and no signature. */
  async function start(version: Version, ...only: string[]): Promise<void> {
    await startCold(version, only.length > 0 ? only : PHASES)
    await warmUp()
  }

  async function startCold(version: Version, phases: readonly string[]): Promise<void> {
    for (const name of phases) {
      const { folder, settings } = version.get(name)!
      await functions.deploy(folder, { [name]: settings }, [name])
    }
  }

  /** The project keeps the short timeouts of `init`, which a cold start can outlast on a busy machine. */
  async function warmUp(): Promise<void> {
    const unsigned = workload('Deployment', `${registry.host}/${OWN}/unsigned:1`)
    const where = `${locateKind('Deployment', OWN)}?dryRun=All`
    await expect
      .poll(async () => (await plane.send('POST', where, unsigned)).text)
      .not.toContain('failed calling webhook')
  }

  /** In an outage the refresh may fail, and the webhooks have to be synced all the same. */
  async function sync({ isDown = false } = {}): Promise<void> {
    const result = await run('sync -o json')
    if (!isDown) succeeded(result)
    expect(JSON.parse(result.stdout).clusters[0].status, result.stdout).toMatch(/synced|unchanged/)
    await Promise.all([stage.neighbours.inForce(), waitForRbac(plane.api)])
  }

  async function refresh(): Promise<void> {
    succeeded(await run('sync --refresh-only'))
    await waitForRbac(plane.api)
  }

  /** Writes a private key to `NAME.key`, and returns its public half. */
  function createKey(name: Key): string {
    const { publicKey, privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    workspace.write(`${name}.key`, privateKey)
    return publicKey
  }

  const more = hasDefaultDeny ? ` --default-deny --images ${registry.host}/${OWN}/*` : ''
  const init = `init --target terraform --cluster prod-eu --package ${PIN}${more}`
  succeeded(await workspace.run(process.execPath, [CLI, ...init.split(' ')]))
  const program = `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"\n`
  chmodSync(workspace.write(COMMAND, program), 0o700)
  symlinkSync(ROOT, inside('node_modules/countersign'))
  edit('countersign.yaml', (config) => {
    config.set('registries', { allow: [registry.host], plainHttp: [registry.host] })
  })
  // Images are signed before there is a deployment, so the module does not create that key.
  workspace.write('main.tf', read('main.tf').replace('["sealing", "signing"]', '["sealing"]'))
  await createSigningKey(cloud)
  if (uploads) await platform.build()
  // The functions are created while the workloads start. The first upload reports a failure.
  const created = uploads ? platform.create() : undefined
  created?.catch(() => undefined)

  return {
    /** The public half of the key that signed the oldest images. */
    olderKey: createKey('older'),
    createKey,
    read,
    /** Runs the command that the project has installed. */
    run,
    edit,
    deploy,
    upload,
    readAliases: platform.readAliases,
    build,
    start,
    sync,
    refresh,
    /** Replaces the functions' instances, as the platform does when time passes. */
    recycle: () => start(functions.listDeployed()),
    /** Does the same without a first request, which would fail in an outage. */
    recycleCold: () => startCold(functions.listDeployed(), PHASES),
    write: (name: string, document: object) => workspace.write(name, stringify(document)),
    remove: (name: string) => rmSync(inside(name)),

    async audit(flags = ''): Promise<AuditReport> {
      const { stdout, stderr } = await run(`audit -o json ${flags}`.trim())
      if (stdout === '') throw new Error(`the audit printed no report: ${stderr}`)
      return JSON.parse(stdout)
    },
  }
}

async function createSigningKey({ account }: Cloud): Promise<void> {
  const spec = { KeySpec: 'ECC_NIST_P256', KeyUsage: 'SIGN_VERIFY' }
  const { KeyId } = (await account.call('kms', 'CreateKey', spec)).KeyMetadata
  await account.call('kms', 'CreateAlias', { AliasName: SIGNING_ALIAS, TargetKeyId: KeyId })
}
