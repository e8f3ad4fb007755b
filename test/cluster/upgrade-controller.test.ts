// @module-tag full
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import releases from '#test/compat/releases.json' with { type: 'json' }
import { startObjects } from '#test/fakes/object-store.ts'
import { recordsOf } from '#test/fakes/served.ts'
import { newKey } from '#test/functions/policy-bundle/setup.ts'
import {
  buildRelease,
  commitGood,
  listStepsToVersion,
  listUpgradeSteps,
  readBundleCommand,
} from './parts/going-back.ts'
import { underLoad } from './parts/load.ts'
import { CLI } from './parts/programs.ts'
import type { Setup } from './parts/project.ts'
import { describeCluster, ns, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

const DEPLOY = 'npm run deploy'
const SYNC = 'countersign sync'
const PUBLISH = readBundleCommand()

const inside = (...names: string[]) => path.join(stage.workspace.folder, ...names)
const shell = async (cli: string, line: string) =>
  stage.project.shell(`CLI=${cli}; ${line.replace('--context prod-eu', '--context test')}`)

/** Writes a project with a controller, the verified list and a policy bundle, without which the functions deny everything. */
async function openProject(release: string) {
  const { workspace, project, functions, neighbours } = stage
  const store = await startObjects()
  onTestFinished(() => store.close())
  const { privateKey, pem } = newKey()
  workspace.write('policies.pub', pem)
  workspace.write('policies.key', `${privateKey.export({ type: 'pkcs8', format: 'pem' })}`)
  const { server } = JSON.parse(readFileSync(inside('.kube/config'), 'utf8')).clusters[0].cluster
  const controller = {
    server,
    caFile: 'ca.pem',
    tokenEnv: 'KUBE_TOKEN',
    sync: true,
    replacements: true,
  }
  // From `defaults: "0.9"`, similar policies share their members in a bundle, and a short name in a URL.
  const teams = ['billing', 'search', 'mail', 'maps', 'news'].map((name) =>
    stage.policy(name, { matchImageReferences: [{ glob: `${stage.registry.host}/${name}/*` }] }),
  )
  const url = `${store.url}/policies/prod.json`
  let installed = release
  let deployed = { cli: release, folder: '' }
  let deployments = 0

  async function run(line: string): Promise<void> {
    const { code, stdout, stderr } = await shell(installed, line)
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
  }

  /** Runs the controller with the version and the config that it was last deployed with. */
  async function runController() {
    const token = 'kubectl -n countersign-system create token countersign-controller'
    const { stdout, stderr } = await shell(
      deployed.cli,
      `KUBE_TOKEN=$(${token}) countersign controller --once --config ${deployed.folder}/countersign.yaml`,
    )
    const record = recordsOf(stdout).findLast(({ event }) => event === 'controller')
    expect(record, stdout + stderr).toBeDefined()
    await neighbours.inForce()
    return record
  }

  /** The controller may run at any moment, and must never write other webhooks than the steps do. */
  async function expectNoWrite(after: string): Promise<void> {
    const record = await runController()
    // Two versions may happen to write the same webhooks, which must not hide a missing pause.
    const outcome = expect.stringMatching(
      deployed.cli === installed ? /paused|unchanged/ : /paused/,
    )
    expect(record, `after ${after}`).toMatchObject({ sync: { outcome } })
  }

  const startFunctions = (folder: string) =>
    functions.deploy(inside(folder, 'lambda'), {}, ['mutate', 'validate'])

  async function deploy(between?: () => Promise<void>): Promise<void> {
    const folder = `${ns.name}-${deployments++}`
    await run(`countersign build --out ${folder}`)
    await run(`cp -r countersign.yaml policies policies.pub ca.pem ${folder}`)
    await startFunctions(folder)
    await between?.()
    deployed = { cli: installed, folder }
  }

  async function publish(line: string): Promise<void> {
    await run(line)
    store.put(new URL(url).pathname, readFileSync(inside('prod.json')))
    // New instances stand for the wait until the running ones have loaded the bundle.
    if (deployed.folder) await startFunctions(deployed.folder)
  }

  async function take(line: string): Promise<void> {
    if (line.startsWith('npm install')) installed = CLI
    else if (line.startsWith('npm ci')) installed = release
    else if (line === DEPLOY) await deploy(() => expectNoWrite('the functions were deployed'))
    else if (line.startsWith('countersign bundle')) await publish(line)
    else await run(line)
    await neighbours.inForce()
    if (/^countersign (sync|bundle)|paused-$|^npm run deploy/.test(line)) await expectNoWrite(line)
  }

  function write(defaults: NonNullable<Setup['defaults']>): void {
    project.write({
      defaults,
      policies: [stage.policy('signed'), ...teams],
      policyBundle: { url, key: { file: 'policies.pub' }, onUnavailable: 'deny' },
      cluster: { context: 'test', controller, replacements: {} },
    })
  }

  return { write, run, deploy, publish, take, runController }
}

// 0.8.0 refuses a bundle that is made under the newest defaults. `upgrade.test.ts` has the last release.
describeCluster('a change of version with a controller and a policy bundle', () => {
  test('the guides upgrade from 0.8.0 and go back without a wrong verdict', {
    timeout: 1_800_000,
  }, async () => {
    const [version, defaults] = ['0.8.0', '0.8'] as const
    const release = await buildRelease(stage.workspace, releases[version])
    const project = await openProject(release)
    const follow = (lines: string[]) => lines.map((line) => () => project.take(line))
    const setDefaults = (value: typeof defaults | '0.10') => async () => {
      project.write(value)
      await project.deploy()
      await project.run(SYNC)
    }
    project.write(defaults)
    await project.run('countersign clusters add prod-eu --context test --with replacements --yes')
    project.write(defaults)
    await project.run('countersign rbac --cluster prod-eu | kubectl apply -f -')
    await project.publish(PUBLISH)
    await project.deploy()
    await project.run(`${SYNC} --cluster prod-eu --token-file cluster.token`)
    succeeded(await stage.project.shell(commitGood('countersign.yaml policies')))
    await stage.neighbours.inForce()

    const [pause = '', ...back] = listStepsToVersion({ hasController: true, hasBundle: true })
    await underLoad(
      ...follow(listUpgradeSteps()),
      setDefaults('0.10'),
      () => project.publish(PUBLISH),
      () => project.run(SYNC),
      ...follow([pause]),
      setDefaults(defaults),
      ...follow(back),
    )
    expect(await project.runController()).toMatchObject({
      version,
      errors: [],
      functions: 'current',
      sync: { outcome: 'unchanged' },
    })
    await project.run('countersign sync --cluster prod-eu --remove --yes')
  })
})
