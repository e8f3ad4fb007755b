import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parse, stringify } from 'yaml'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { ECR, REGION } from './services.ts'

export const CLUSTER = 'prod-eu'

/** With a pin by URL, `init` spends no time on packing. Nothing is installed. */
const PIN = 'https://packages.example.com/countersign.tgz'

/** What a benchmark changes in the project. */
export interface Changes {
  /** The functions' URLs, which `deploy` would record after the build. */
  endpoint: { mutate: string; validate: string }
  changeClusters(clusters: readonly object[]): readonly object[]
  /** These are added to the policy of `init`. */
  policies: readonly object[]
}

/**
 * Runs `init --target terraform` for images in ECR, in a folder of the workspace, and builds the
 * functions. The policy is changed to Deny, so that an admitted Pod has been verified.
 */
export async function buildProject(
  workspace: Workspace,
  cli: string,
  name: string,
  changes?: Changes,
) {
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
  const settings = parse(read('countersign.yaml'))
  const setKeys = (keys: object) =>
    workspace.write(`${name}/countersign.yaml`, stringify(Object.assign(settings, keys)))
  if (changes !== undefined) {
    setKeys({ clusters: changes.changeClusters(settings.clusters) })
    for (const [at, added] of changes.policies.entries())
      workspace.write(`${name}/policies/added-${at}.yaml`, stringify(added))
  }
  const config = path.join(folder, 'countersign.yaml')
  await run('build', '--target=terraform', `--config=${config}`, `--out=${folder}/dist`)
  if (changes !== undefined) setKeys({ endpoint: changes.endpoint })
  return {
    config,
    generateWebhooks: async (...flags: string[]) =>
      (await run('webhooks', `--config=${config}`, `--cluster=${CLUSTER}`, ...flags)).stdout,
    findEntry: (phase: string) => path.join(folder, 'dist/lambda', phase, 'index.mjs'),
  }
}
