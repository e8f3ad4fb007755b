import { appendFileSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { Cloud } from '../aws/cloud.ts'
import { type Result, succeeded, type Workspace } from '../workspace.ts'

export const PHASES = ['mutate', 'validate']

const FUNCTIONS = '/2015-03-31/functions'

const nameFunction = (phase: string) => `countersign-prod-${phase}`

/** The ways in which the project in the workspace gets to Lambda. */
export function openPlatform(workspace: Workspace, { tofu, lambda, account }: Cloud) {
  const env = {
    ...tofu.env,
    ...lambda,
    // This only saves time.
    TF_CLI_ARGS_apply: '-parallelism=40',
    npm_config_update_notifier: 'false',
  }
  const run = (program: string, ...args: string[]) => workspace.run(program, args, { env })
  const build = async () => succeeded(await run('npm', 'run', 'build'))

  async function put(target: string, input: object): Promise<{ Version: string }> {
    const response = await fetch(`${lambda.AWS_ENDPOINT_URL_LAMBDA}${FUNCTIONS}/${target}`, {
      method: 'PUT',
      headers: { authorization: account.authorize('lambda'), 'content-type': 'application/json' },
      body: JSON.stringify(input),
    })
    if (!response.ok) throw new Error(`Lambda answered ${response.status} for ${target}`)
    return JSON.parse(await response.text())
  }

  return {
    build,

    /** Runs `npm run deploy` as a pipeline does. `STEPS_LOG=FILE` records what it prints. */
    async deploy(...flags: string[]): Promise<Result> {
      const args = ['run', 'deploy', '--', '-auto-approve', ...flags]
      const started = Date.now()
      const result = await run('npm', ...args)
      const { STEPS_LOG } = process.env
      const end = `[exit code ${result.code}, ${Math.round((Date.now() - started) / 1000)} s]`
      if (STEPS_LOG)
        appendFileSync(
          STEPS_LOG,
          `$ npm ${args.join(' ')}\n${result.stdout}${result.stderr}${end}\n\n`,
        )
      return result
    },

    /** Creates the functions of the last build by the tool's plain commands. Returns the output `endpoint`. */
    async create(): Promise<Record<string, string>> {
      succeeded(await run('sh', '-c', 'tofu init && tofu apply -auto-approve'))
      return JSON.parse(succeeded(await run('tofu', 'output', '-json', 'endpoint')).stdout)
    },

    /** Gives the functions a new build and moves their aliases, without OpenTofu and without a check. */
    async upload(): Promise<void> {
      await build()
      for (const phase of PHASES) {
        const zip = path.join(workspace.folder, `${phase}.zip`)
        const pack = `cd dist/lambda/${phase} && python3 -m zipfile -c '${zip}' *`
        succeeded(await run('sh', '-c', pack))
        const name = nameFunction(phase)
        const code = { ZipFile: readFileSync(zip, 'base64'), Publish: true }
        const { Version } = await put(`${name}/code`, code)
        await put(`${name}/aliases/live`, { FunctionVersion: Version })
      }
    },

    /** The versions that the aliases point at, as Lambda has them. */
    readAliases(): Promise<string[]> {
      return Promise.all(
        PHASES.map(nameFunction).map(async (name) => {
          const alias = await account.send('lambda', `${FUNCTIONS}/${name}/aliases/live`)
          return `${name}:${JSON.parse(alias).FunctionVersion}`
        }),
      )
    },
  }
}
