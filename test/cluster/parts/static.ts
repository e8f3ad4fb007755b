import { cpSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { type Document, parse, parseDocument } from 'yaml'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import type { SyncResult } from '#shared/tools/fleet/sync/types.ts'
import { countersign } from '#test/cli/harness.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import { buildInProcess } from '#test/fakes/lambda/build.ts'
import { type ControlPlane, startApiServer } from './control-plane.ts'
import { readBlocks } from './guide.ts'
import type { KubeObject } from './objects.ts'
import { startOutside } from './outside.ts'
import { SEARCH_PATH } from './programs.ts'
import { validatingPolicy } from './validating.ts'
import { SERVER_VERSION } from './version.ts'
import { AWS_ENV, succeeded, Workspace } from './workspace.ts'

const GUIDE = ['api-server.md', 'Load the webhooks from static files'] as const

/** With a pin by URL, `init` spends no time on packing. */
const PIN = 'https://packages.example.com/countersign.tgz'

export const PODS = '/api/v1/namespaces/default/pods'

/** A policy about requests that only static webhooks get. */
export const GUARD = validatingPolicy(
  { name: 'guard' },
  ["object.metadata.name != 'forbidden'", 'is forbidden'],
  {},
  { apiGroups: ['admissionregistration.k8s.io'], resources: ['validatingwebhookconfigurations'] },
)

export type StaticProject = Awaited<ReturnType<typeof openStaticProject>>

/** The project of `init` under Deny, with the guide's key. It is deployed, and its static files are written. */
export async function openStaticProject(workspace: Workspace) {
  const outside = await startOutside(workspace)
  const { project, functions, registry, tls } = outside
  const inside = (name: string) => path.join(workspace.folder, name)
  const read = (name: string) => readFileSync(inside(name), 'utf8')
  const configFile = inside('countersign.yaml')
  const serverFolder = inside('etc')
  const env = { ...AWS_ENV, PATH: SEARCH_PATH, HOME: workspace.folder }

  function edit(name: string, change: (document: Document) => void): void {
    const document = parseDocument(read(name))
    change(document)
    workspace.write(name, document.toString())
  }

  /** Runs a command in this process, which saves its start. */
  const run = (line: string, more: Record<string, string> = {}) =>
    countersign([...line.split(' '), `--config=${configFile}`], { env: { ...env, ...more } })

  async function ask<Report extends { clusters: readonly object[] }>(line: string) {
    const { code, out, err } = await run(`${line} -o json`)
    if (out === '') throw new Error(`${line} printed no report: ${err}`)
    const cluster: Report['clusters'][number] = JSON.parse(out).clusters[0]
    return { code, ...cluster }
  }

  await project.countersign(
    `init --target terraform --local-key --cluster prod-eu --package ${PIN}`,
  )
  const [shown] = parse(readBlocks(...GUIDE, 'yaml')[0]).clusters
  edit('countersign.yaml', (config) => {
    config.set('endpoint', functions.url)
    config.set('registries', { allow: [registry.host], plainHttp: [registry.host] })
    config.setIn(['outcomes', 'key'], { secrets: [{ id: '1', env: 'SEAL_SECRET' }] })
    // A busy machine is not to look like an outage.
    config.setIn(['clusters', 0, 'timeouts'], { mutateSeconds: 30, validateSeconds: 30 })
    config.setIn(['clusters', 0, 'kubernetes'], SERVER_VERSION)
    config.setIn(['clusters', 0, 'context'], 'test')
    config.setIn(['clusters', 0, 'webhooks'], { ...shown.webhooks, caFile: 'ca.pem' })
  })
  edit('policies/signed-images.yaml', (policy) => {
    policy.setIn(['spec', 'validationActions'], ['Deny'])
    policy.setIn(['spec', 'attestors', 0, 'cosign', 'key', 'data'], read('team.pub'))
  })
  workspace.write('ca.pem', tls.ca)

  /** Deploys with a further policy or none, and installs the files as the guide says. */
  async function install(policy?: object): Promise<void> {
    workspace.write('policies/all.yaml', policy ?? '')
    await project.deploy()
    const [generate] = readBlocks(...GUIDE, 'sh')
    succeeded(await project.shell(`${generate.trim()} --server-folder ${serverFolder}`))
    cpSync(inside('out/prod-eu'), serverFolder, { recursive: true })
  }

  await install()
  const original = read('countersign.yaml')

  return {
    ...outside,
    serverFolder,
    run,
    install,
    editConfig: (change: (config: Document) => void) => edit('countersign.yaml', change),
    restoreConfig: () => void workspace.write('countersign.yaml', original),
    status: (flags = '') => ask<StatusReport>(`status ${flags}`.trim()),
    audit: (flags = '') => ask<AuditReport>(`audit ${flags}`.trim()),
    sync: (flags = '') => ask<{ clusters: SyncResult[] }>(`sync ${flags}`.trim()),

    /** Starts an API server that loads the static files. Its kubeconfig is in the folder of `own`. */
    startServer: (own: Workspace, ...flags: string[]) =>
      startApiServer(own, tls, [
        // No controller makes the default service accounts.
        '--disable-admission-plugins=ServiceAccount',
        `--admission-control-config-file=${serverFolder}/admission-configuration.yaml`,
        ...flags,
      ]),

    /** Gives the files to a fake of Lambda, and returns a function that deploys there with the check. */
    async openLambda() {
      const account = await startLambdaAccount(() => buildInProcess(configFile, functions.env))
      workspace.onClose(account.close)
      account.install(inside('bin'))
      await account.tools.build(workspace.folder)
      account.tools.apply(workspace.folder)
      const tools = { ...env, ...account.env, PATH: `${inside('bin')}:${SEARCH_PATH}` }
      const line = ['deploy', `--config=${configFile}`, '--target=terraform', '--', '-auto-approve']
      return async () => {
        const before = account.lambda.getServing('validate')
        const { code, out, err } = await countersign(line, { env: tools })
        return { code, hasMoved: account.lambda.getServing('validate') !== before, said: err + out }
      }
    },
  }
}

/** Creates an object as a dry run. Gives `admitted`, `denied` if a webhook says no, or else the API server's message. */
export async function tryCreating(
  { send }: ControlPlane,
  object: KubeObject | object,
  collection = PODS,
): Promise<string> {
  const { code, text } = await send('POST', `${collection}?dryRun=All`, object)
  if (code === 201) return 'admitted'
  return /denied the request: Policy \S+ failed/.test(text) ? 'denied' : text
}

/** A workspace for a second API server, which closes with the first one. */
export function addWorkspace(workspace: Workspace): Workspace {
  const own = new Workspace()
  workspace.onClose(() => own.close())
  return own
}
