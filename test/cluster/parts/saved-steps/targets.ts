import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { call } from '#test/fakes/served.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { freePort } from '../ports.ts'
import { openTerraformProject } from '../terraform.ts'
import { listDeployed } from '../terraform-plans.ts'
import type { Terminal } from './terminal.ts'
import type { Traffic } from './traffic.ts'
import type { World } from './world.ts'

/** What differs between the targets of `init`. */
export interface Target {
  /** The project's folder in the workspace. */
  folder: string
  initFlags: string
  /** Matches the saved command that deploys. */
  deployment: RegExp
  /** Runs that command, and returns when the new deployment answers. */
  deploy(command: string): Promise<void>
  /** Sends an empty object to a route of validate. */
  post(route: string): ReturnType<typeof call>
  /** Returns the result of one run of the controller. `saved` has the commands that `init` saved for it. */
  runController(cluster: string, saved: readonly string[]): Promise<unknown>
}

export async function openTerraform(world: World, terminal: Terminal): Promise<Target> {
  const { workspace, functions } = world
  const folder = 'admission'
  const project = openTerraformProject(workspace, world.tofu, folder)
  return {
    folder,
    initFlags: '--target terraform',
    deployment: /^npm run deploy$/,
    async deploy(command) {
      expect(await terminal.run(command)).toMatch(
        new RegExp(`${DEPLOY_SAYS.servingNew}.*${DEPLOY_SAYS.deployed}\\.`, 's'),
      )
      for (const { function_url } of listDeployed(project, 'aws_lambda_function_url'))
        world.route(function_url)
    },
    post: (route) => call(functions.get('validate').url + route, {}, {}),
    async runController(cluster) {
      const controller = functions.get('controller')
      const outcome = await controller.invoke({ cluster })
      return outcome.status === 'result' ? outcome.result : controller.lines
    },
  }
}

export async function openServer(_: World, terminal: Terminal, traffic: Traffic): Promise<Target> {
  const endpoint = `https://127.0.0.1:${await freePort()}`
  let server: Awaited<ReturnType<Terminal['start']>> | undefined
  return {
    folder: 'server',
    initFlags: `--target server --endpoint ${endpoint}`,
    deployment: /countersign serve /,
    async deploy(command) {
      // The steps run a single server, and say that Pods are blocked while it is down.
      await traffic.stop()
      await server?.interrupt()
      server = await terminal.start(command, '"listening"')
      traffic.start()
    },
    post: (route) =>
      call(endpoint + route, { ca: readFileSync(`${terminal.folder}/tls.crt`, 'utf8') }, {}),
    async runController(cluster, [command = '']) {
      const { line, interrupt } = await terminal.start(command, `"cluster":"${cluster}"`)
      await interrupt()
      return JSON.parse(line)
    },
  }
}
