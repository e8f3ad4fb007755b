import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { type Document, parseDocument, stringify } from 'yaml'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { workload } from '../objects.ts'
import { CLI } from '../programs.ts'
import type { Stage } from '../stage.ts'
import { succeeded } from '../workspace.ts'
import { locateKind, OWN } from './workloads.ts'

export const POLICY = 'policies/signed-images.yaml'

export type StoryProject = Awaited<ReturnType<typeof initProject>>

/** Runs the built `init` in the workspace, and changes only the addresses in what it writes. */
export async function initProject(stage: Stage) {
  const { workspace, functions, registry, tls, plane } = stage
  const inside = (name: string) => path.join(workspace.folder, name)
  const run = (line: string) => workspace.run(process.execPath, [CLI, ...line.split(' ')])
  let builds = 0
  let deployed = ''

  /** Changes a YAML file as an editor would, and keeps the rest of it. */
  function edit(name: string, change: (document: Document) => void): void {
    const document = parseDocument(readFileSync(inside(name), 'utf8'))
    change(document)
    workspace.write(name, document.toString())
  }

  /** Builds the project. Each build has a folder of its own, since older instances still load from theirs. */
  async function build(): Promise<string> {
    const folder = `dist-${builds++}`
    succeeded(await run(`build --out ${folder}`))
    return inside(`${folder}/lambda`)
  }

  /** Starts new instances of both functions or `only` some, which remember no tag and no signature. */
  async function start(folder: string, ...only: string[]): Promise<void> {
    await functions.deploy(folder, {}, only.length > 0 ? only : undefined)
    deployed = folder
    // The project keeps the short timeouts of `init`, which a cold start can outlast on a busy machine.
    const unsigned = workload('Deployment', `${registry.host}/${OWN}/unsigned:1`)
    const where = `${locateKind('Deployment', OWN)}?dryRun=All`
    await expect
      .poll(async () => (await plane.send('POST', where, unsigned)).text)
      .not.toContain('failed calling webhook')
  }

  async function sync(): Promise<void> {
    succeeded(await run('sync'))
    await stage.neighbours.inForce()
  }

  succeeded(await run(`init --local-key --cluster prod-eu --endpoint ${functions.url}`))
  workspace.write('ca.pem', tls.ca)
  edit('countersign.yaml', (config) => {
    config.set('registries', { allow: [registry.host], plainHttp: [registry.host] })
    config.setIn(['clusters', 0, 'webhooks', 'caFile'], 'ca.pem')
  })
  functions.env.COUNTERSIGN_SEAL = randomBytes(32).toString('base64')
  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  workspace.write('older.key', privateKey)

  return {
    /** The public half of the key that signed the oldest images. */
    olderKey: publicKey,
    /** Runs the built command. */
    run,
    edit,
    build,
    start,
    sync,
    /** The folder of the build that was started last. */
    getDeployed: () => deployed,
    /** Replaces the functions' instances, as the platform does when time passes. */
    recycle: () => start(deployed),
    write: (name: string, document: object) => workspace.write(name, stringify(document)),
    remove: (name: string) => rmSync(inside(name)),

    async audit(flags = ''): Promise<AuditReport> {
      const { stdout, stderr } = await run(`audit -o json ${flags}`.trim())
      if (stdout === '') throw new Error(`the audit printed no report: ${stderr}`)
      return JSON.parse(stdout)
    },
  }
}
