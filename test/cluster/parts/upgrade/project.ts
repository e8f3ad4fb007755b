import { appendFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { packPackage } from '#cli/commands/init/pack.ts'
import { packageVersion } from '#cli/common/package.ts'
import { ROOT } from '#test/docs/pages.ts'
import { Scratch } from '#test/package/scratch.ts'
import { commitGood } from '../going-back.ts'
import { waitForRbac } from '../rbac.ts'
import type { Story } from '../story/story.ts'
import { OWN } from '../story/workloads.ts'
import { type Result, succeeded } from '../workspace.ts'

export const DEPLOY = 'npm run deploy'

/** `STEPS_LOG=FILE` records what the commands print, the controller's runs and the Pods that were tried. */
export function record(text: string): void {
  if (process.env.STEPS_LOG) appendFileSync(process.env.STEPS_LOG, `${text}\n\n`)
}

/** Runs a command of the manual with the Countersign that the project has installed. */
export async function run(story: Story, command: string): Promise<Result> {
  if (command === DEPLOY) return story.project.deploy()
  const { workspace } = story.stage
  const line = command
    .replace('VERSION', packageVersion())
    .replace('--context prod-eu', '--context test')
  const args = ['-c', `cd '${workspace.folder}' && PATH=node_modules/.bin:$PATH && ${line}`]
  const isNpm = line.startsWith('npm ')
  // Only npm sees the settings of whoever runs the test.
  const result = await (isNpm
    ? new Scratch(workspace.folder, 'npm-').start('sh', args, {})
    : workspace.run('sh', args))
  const { code, stdout, stderr } = result
  record(`$ ${line}\n${stdout}${stderr}[exit code ${code}, ${new Date().toISOString()}]`)
  return result
}

export async function waitUntilInForce({ stage }: Story): Promise<void> {
  await Promise.all([stage.neighbours.inForce(), waitForRbac(stage.plane.api)])
}

export async function runAll(story: Story, ...commands: string[]): Promise<void> {
  for (const command of commands) succeeded(await run(story, command))
}

/** Replaces the story's project with the one that `init` of the command `release` writes, with the same two edits. */
export async function initWithRelease(story: Story, release: string): Promise<void> {
  const { project } = story
  const { workspace, registry } = story.stage
  await runAll(
    story,
    `node '${release}' init admission --target terraform --cluster prod-eu --default-deny --images '${registry.host}/${OWN}/*'`,
    // The workspace also has the files of the cluster, which Git must not restore.
    'git init -q admission && git -C admission add .',
    'rm -r node_modules policies && cp -a admission/. .',
    'npm install',
  )
  project.edit('countersign.yaml', (config) => {
    config.set('registries', { allow: [registry.host], plainHttp: [registry.host] })
  })
  const module = project.read('main.tf').replace('["sealing", "signing"]', '["sealing"]')
  workspace.write('main.tf', module)
}

export function commitProject(story: Story): Promise<void> {
  return runAll(
    story,
    commitGood('$(git ls-files) *.tgz package-lock.json clusters policies policies.pub'),
  )
}

export async function replacePackedFile(story: Story): Promise<void> {
  await runAll(story, 'rm countersign-*.tgz')
  const file = path.join(story.stage.workspace.folder, `countersign-${packageVersion()}.tgz`)
  writeFileSync(file, await packPackage(ROOT))
}
