import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parse, stringify } from 'yaml'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { ECR, REGION } from './services.ts'

export const CLUSTER = 'prod-eu'

/** With a pin by URL, `init` spends no time on packing. Nothing is installed. */
const PIN = 'https://packages.example.com/countersign.tgz'

/** What a benchmark changes in the project. */
export interface Changes {
  /** The functions' URLs, which `deploy` would record after the build. */
  endpoint?: { mutate: string; validate: string }
  changeClusters?(clusters: readonly object[]): readonly object[]
  /** These are added to the policy of `init`. */
  policies?: readonly object[]
  /** With this, the project has default deny, and the policies of so many vendors. */
  vendors?: number
}

/**
 * Runs `init --target terraform` for images in ECR, in a folder of the workspace, and builds the
 * functions. The policies are changed to Deny, so that an admitted Pod has been verified.
 */
export async function buildProject(
  workspace: Workspace,
  cli: string,
  name: string,
  { endpoint, changeClusters, policies = [], vendors }: Changes = {},
) {
  const folder = path.join(workspace.folder, name)
  const read = (file: string) => readFileSync(path.join(folder, file), 'utf8')
  const run = async (...args: string[]) =>
    succeeded(await workspace.run(process.execPath, [cli, ...args]))
  const hasDefaultDeny = vendors !== undefined
  await run(
    ...['init', folder, '--target=terraform', `--cluster=${CLUSTER}`, `--region=${REGION}`],
    ...[`--images=${ECR}/*`, `--package=${PIN}`],
    ...(hasDefaultDeny ? ['--default-deny'] : []),
  )
  const writePolicy = (file: string, text: string) =>
    workspace.write(`${name}/policies/${file}`, text)
  for (const file of readdirSync(path.join(folder, 'policies')))
    writePolicy(file, read(`policies/${file}`).replace('[Audit]', '[Deny]'))
  for (const [at, added] of policies.entries()) writePolicy(`added-${at}.yaml`, stringify(added))
  for (const vendor of renderVendorPolicies(vendors ?? 0)) writePolicy(vendor.name, vendor.text)
  const settings = parse(read('countersign.yaml'))
  const setKeys = (keys: object) =>
    workspace.write(`${name}/countersign.yaml`, stringify(Object.assign(settings, keys)))
  if (changeClusters !== undefined) setKeys({ clusters: changeClusters(settings.clusters) })
  const config = path.join(folder, 'countersign.yaml')
  await run('build', '--target=terraform', `--config=${config}`, `--out=${folder}/dist`)
  if (endpoint !== undefined) setKeys({ endpoint })
  return {
    config,
    generateWebhooks: async (...flags: string[]) =>
      (await run('webhooks', `--config=${config}`, `--cluster=${CLUSTER}`, ...flags)).stdout,
    findEntry: (phase: string) => path.join(folder, 'dist/lambda', phase, 'index.mjs'),
  }
}
