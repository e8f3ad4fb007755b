import { readFileSync } from 'node:fs'
import path from 'node:path'
import { type Document, parseDocument } from 'yaml'
import { startOutside } from '../../cluster/parts/outside.ts'
import { CLI } from '../../cluster/parts/programs.ts'
import { waitForRbac } from '../../cluster/parts/rbac.ts'
import { startStage } from '../../cluster/parts/stage.ts'
import { succeeded, type Workspace } from '../../cluster/parts/workspace.ts'

const POLICY = 'policies/signed-images.yaml'

/** With a pin by URL, `init` spends no time on packing. */
const PIN = 'https://packages.example.com/countersign.tgz'

export type World = Awaited<ReturnType<typeof startWorld>>

/** A cluster, and a project of `init` whose policy denies. It is deployed and synced. */
export async function startWorld(workspace: Workspace) {
  const stage = await startStage(await startOutside(workspace), [])
  const { project, plane, functions, registry, tls } = stage
  const read = (name: string) => readFileSync(path.join(workspace.folder, name), 'utf8')

  /** Changes a YAML file as an editor would, and keeps the rest of it. */
  function edit(name: string, change: (document: Document) => void): void {
    const document = parseDocument(read(name))
    change(document)
    workspace.write(name, document.toString())
  }

  const setAction = (action: 'Deny' | 'Audit') =>
    edit(POLICY, (policy) => policy.setIn(['spec', 'validationActions'], [action]))

  /** Waits until the API server acts on the webhooks and roles that were written so far. */
  async function settle(): Promise<void> {
    await Promise.all([stage.neighbours.inForce(), waitForRbac(plane.api)])
  }

  await project.countersign(
    `init --target server --cluster prod-eu --endpoint ${functions.url} --public-key team.pub --images ${registry.host}/* --package ${PIN}`,
  )
  workspace.write('tls.crt', tls.ca)
  functions.env.COUNTERSIGN_SEAL = functions.env.SEAL_SECRET!
  edit('countersign.yaml', (config) => {
    config.setIn(['registries', 'plainHttp'], [registry.host])
    // A busy machine is not to look like an outage.
    config.setIn(['clusters', 0, 'timeouts'], { mutateSeconds: 30, validateSeconds: 30 })
  })
  setAction('Deny')
  succeeded(await plane.kubectl('config rename-context test prod-eu'))
  await project.countersign('clusters add prod-eu --yes')

  await project.deploy()
  await project.countersign('sync')
  await settle()

  return {
    stage,
    workspace,
    shop: await stage.namespace('shop'),
    read,
    edit,
    setAction,
    /** Deploys the project's files as they are. */
    deploy: () => project.deploy(),
    settle,
    /** Runs the built command, whatever comes of it. */
    run: (line: string) => workspace.run(process.execPath, [CLI, ...line.split(' ')]),
    /** Runs lines of the manual, which have to succeed. Returns what they print. */
    follow: async (script: string) => succeeded(await project.shell(script)).stdout,
    /** Gives what `work` gives while both functions are down. */
    whileDown: <T>(work: () => Promise<T>) =>
      functions.while({ mutate: 'down', validate: 'down' }, work),
  }
}
