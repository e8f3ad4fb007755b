import { readFileSync } from 'node:fs'
import path from 'node:path'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { ECR, REGION } from './services.ts'

export const CLUSTER = 'prod-eu'

/** With a pin by URL, `init` spends no time on packing. Nothing is installed. */
const PIN = 'https://packages.example.com/countersign.tgz'

/**
 * Runs `init --target terraform` for images in ECR, in a folder of the workspace, and builds the
 * functions. The policy is changed to Deny, so that an admitted Pod has been verified.
 */
export async function buildProject(workspace: Workspace, cli: string, name: string) {
  const folder = path.join(workspace.folder, name)
  const read = (file: string) => readFileSync(path.join(folder, file), 'utf8')
  const run = async (...args: string[]) =>
    succeeded(await workspace.run(process.execPath, [cli, ...args]))
  await run(
    ...['init', folder, '--target=terraform', `--cluster=${CLUSTER}`, `--region=${REGION}`],
    ...[`--images=${ECR}/*`, `--package=${PIN}`],
  )
  const policy = 'policies/signed-images.yaml'
  workspace.write(`${name}/${policy}`, read(policy).replace('[Audit]', '[Deny]'))
  const config = path.join(folder, 'countersign.yaml')
  await run('build', '--target=terraform', `--config=${config}`, `--out=${folder}/dist`)
  return {
    config,
    generateWebhooks: async (...flags: string[]) =>
      (await run('webhooks', `--config=${config}`, `--cluster=${CLUSTER}`, ...flags)).stdout,
    findEntry: (phase: string) => path.join(folder, 'dist/lambda', phase, 'index.mjs'),
  }
}
