import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { serveMoto } from '#test/clients/parts/moto.ts'
import { isMissing, SEARCH_PATH } from './programs.ts'
import { type Result, succeeded, type Workspace } from './workspace.ts'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))

export const LACKS_TERRAFORM = ['tofu', 'moto_server'].some(isMissing)

export interface Tofu {
  /** The URL of the moto that stands in for AWS. */
  moto: string
  /** The variables that `run` sets. */
  env: Record<string, string>
  /** Runs `tofu` in a folder of the workspace. */
  run(folder: string, ...args: string[]): Promise<Result>
}

/** Starts moto, and sets OpenTofu up to call only that and to install providers only from disk. */
export async function startTofu(workspace: Workspace): Promise<Tofu> {
  const moto = await serveMoto(workspace)
  const env = { ...setUpTofu(workspace), AWS_ENDPOINT_URL: moto }
  return {
    moto,
    env,
    run: (folder, ...args) => workspace.run('tofu', [`-chdir=${folder}`, ...args], { env }),
  }
}

/** Returns the variables under which OpenTofu installs providers only from disk. */
export function setUpTofu(workspace: Workspace): Record<string, string> {
  const mirror = path.join(workspace.folder, 'tofu/mirror')
  // Without a `direct` block, OpenTofu asks no registry.
  const settings = `provider_installation {\n  filesystem_mirror { path = "${mirror}" }\n}\n`
  if (!existsSync(mirror)) fillMirror(mirror)
  return {
    TF_CLI_CONFIG_FILE: workspace.write('tofu/tofurc', settings),
    TF_INPUT: '0',
    TF_CLI_ARGS: '-no-color',
    CHECKPOINT_DISABLE: '1',
  }
}

/**
 * Gives a mirror the providers of conda-forge, which are filed under Terraform's registry. Each is a
 * script that starts the real one, because every command of OpenTofu hashes the files of its
 * providers, and that of AWS has over a gigabyte.
 */
function fillMirror(mirror: string): void {
  const programs = SEARCH_PATH.split(path.delimiter).map((folder) => path.join(folder, 'tofu'))
  const program = realpathSync(programs.find(existsSync) ?? 'tofu')
  const plugins = path.resolve(program, '../../plugins/registry.terraform.io')
  const names = readdirSync(plugins, { recursive: true, encoding: 'utf8' })
  for (const name of names.filter((each) => each.includes('terraform-provider-'))) {
    const script = path.join(mirror, 'registry.opentofu.org', name)
    mkdirSync(path.dirname(script), { recursive: true })
    writeFileSync(script, `#!/bin/sh\nexec '${path.join(plugins, name)}' "$@"\n`, { mode: 0o755 })
  }
}

/** A project of `init --target terraform`. */
export interface TerraformProject {
  /** Its absolute path. */
  folder: string
  countersign(...args: string[]): Promise<Result>
  tofu(...args: string[]): Promise<Result>
  build(): Promise<void>
  /** Runs `countersign build`, `tofu init` the first time, and `tofu apply`. Returns the outputs. */
  deploy(): Promise<Record<string, unknown>>
}

/** Creates a project in a folder of the workspace. This checkout is its installed Countersign. */
export async function createTerraformProject(
  workspace: Workspace,
  tofu: Tofu,
  name: string,
  initFlags: readonly string[] = [],
): Promise<TerraformProject> {
  const project = openTerraformProject(workspace, tofu, name)
  const { folder, countersign } = project
  // With a pin by URL, init does not spend time on packing this checkout.
  const pin = ['--package', 'https://packages.example.com/countersign.tgz']
  succeeded(await countersign('init', folder, '--target', 'terraform', ...pin, ...initFlags))
  mkdirSync(path.join(folder, 'node_modules'))
  symlinkSync(ROOT, path.join(folder, 'node_modules/countersign'))
  return project
}

/** The project in a folder of the workspace. */
export function openTerraformProject(
  workspace: Workspace,
  { run }: Tofu,
  name: string,
): TerraformProject {
  const folder = path.join(workspace.folder, name)
  const countersign = (...args: string[]) =>
    workspace.run(process.execPath, [path.join(ROOT, 'dist/cli/countersign.mjs'), ...args])
  const tofu = (...args: string[]) => run(folder, ...args)
  async function build() {
    const paths = ['--config', `${folder}/countersign.yaml`, '--out', `${folder}/dist`]
    succeeded(await countersign('build', '--target', 'terraform', ...paths))
  }
  return {
    folder,
    build,
    countersign,
    tofu,
    async deploy() {
      await build()
      if (!existsSync(path.join(folder, '.terraform'))) succeeded(await tofu('init'))
      succeeded(await tofu('apply', '-auto-approve', '-concise', '-parallelism=40'))
      const { outputs } = JSON.parse(readFileSync(path.join(folder, 'terraform.tfstate'), 'utf8'))
      return Object.fromEntries(
        Object.entries<{ value: unknown }>(outputs).map(([key, { value }]) => [key, value]),
      )
    },
  }
}
