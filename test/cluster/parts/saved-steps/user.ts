import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { Scratch } from '#test/package/scratch.ts'
import { ECR } from '../aws/account.ts'
import { SEARCH_PATH } from '../programs.ts'
import { BUILT } from '../serve.ts'
import { succeeded } from '../workspace.ts'
import type { Target } from './targets.ts'
import { Terminal } from './terminal.ts'
import { createTraffic, type Traffic } from './traffic.ts'
import type { World } from './world.ts'

export type User = Awaited<ReturnType<typeof startProject>>

/** The project that was installed first. */
let installed: string | undefined

/** Runs `init`, and returns what a user does in the new project. Their kubeconfig has two clusters. */
export async function startProject(
  world: World,
  openTarget: (world: World, terminal: Terminal, traffic: Traffic) => Promise<Target>,
) {
  const { workspace, registry, eu, us, staging } = world
  const [web, old] = [await registry.push('shop/web'), await registry.push('shop/old')]
  const inEcr = (image: string) => image.replace(registry.host, ECR)
  const images = {
    signed: inEcr(web.tag),
    pinned: inEcr(web.pinned),
    unsigned: inEcr(old.tag),
    unsignedPinned: inEcr(old.pinned),
  }
  const traffic = createTraffic([eu, us, staging], images)
  const terminal = new Terminal(workspace, {
    ...world.tofu.env,
    ...world.lambda,
    ...world.network,
    TF_INPUT: '1',
    // These only save time. Nothing else changes the account, as a test of the module shows.
    TF_CLI_ARGS_apply: '-concise -parallelism=40 -refresh=false',
    KUBECONFIG: `${eu.kubeconfig}:${us.kubeconfig}`,
    // The saved steps say that `countersign` stands for the project's own.
    PATH: `node_modules/.bin:${SEARCH_PATH}`,
    npm_config_update_notifier: 'false',
  })
  const target = await openTarget(world, terminal, traffic)
  const program = installed ? `${installed}/node_modules/.bin/countersign` : BUILT.join(' ')
  await terminal.run(
    `${program} init ${target.folder} ${target.initFlags} --images '${ECR}/shop/*'`,
  )
  const folder = path.join(workspace.folder, target.folder)
  terminal.folder = folder
  const read = (name: string) => readFileSync(path.join(folder, name), 'utf8')

  /** The commands under a heading of the saved steps. */
  function listSteps(heading: string): string[] {
    const section = read('COUNTERSIGN.md')
      .split(/^## /m)
      .find((each) => each.startsWith(`${heading}\n`))
    return [...(section ?? '').matchAll(/```sh\n(.*?)```/gs)]
      .flatMap(([, code = '']) => code.split('\n').map((line) => line.trim()))
      .filter((line) => /^[^#]/.test(line))
  }

  /** Only npm sees the settings of whoever runs the test. A second project starts with the first one's packages. */
  async function install(command: string): Promise<void> {
    if (installed) succeeded(await workspace.run('cp', ['-a', `${installed}/node_modules`, folder]))
    const outside = new Scratch(workspace.folder, 'npm-')
    succeeded(await outside.start('sh', ['-c', `cd '${folder}' && ${command}`], {}))
    installed ??= folder
  }

  /** Runs the commands, and expects no wrong verdict during or after any. Returns what the last has shown. */
  async function follow(...commands: string[]): Promise<string> {
    let shown = ''
    for (const command of commands) {
      if (command.startsWith('npm install')) await install(command)
      else if (target.deployment.test(command)) await target.deploy(command)
      else shown = await terminal.run(command)
      expect(await traffic.listWrong(), command).toEqual([])
    }
    return shown
  }

  return {
    folder,
    images,
    target,
    terminal,
    traffic,
    read,
    listSteps,
    follow,
    edit(name: string, find: string, put: string): void {
      expect(read(name)).toContain(find)
      writeFileSync(path.join(folder, name), read(name).replace(find, put))
    },
    /** Signs by the saved command. The stand-in for ECR takes no pushes, so they go to the registry behind it. */
    async sign(): Promise<void> {
      const [, command] = /`(countersign sign .*?) IMAGE`/.exec(read('COUNTERSIGN.md')) ?? []
      await follow(`${command} ${web.pinned} --plain-http`)
    },
  }
}
