import { mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { SERVING_FILE } from '#cli/common/build/requirements/types.ts'
import { CommandError } from '#cli/common/errors.ts'
import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { deployChecked } from './check.ts'
import type { Deployed, Job } from './job.ts'
import type { AtVersion } from './lambda/functions.ts'
import { warnOfLowQuota } from './lambda/quota.ts'
import { type LambdaTemplate, openLambdaRollout } from './lambda/rollout.ts'
import { listModuleFunctions, type ModuleFunction } from './terraform-state.ts'

/** Builds, and applies main.tf. The endpoint is its output `endpoint`. */
export async function deployTerraform(job: Job): Promise<Deployed> {
  const { tools } = job
  const program = await chooseProgram(job)
  await warnOfLowQuota(job, 'terraform')
  await tools.run('npm', ['run', '--silent', 'build'])
  if (!job.isRepeat) await tools.run(program, ['init'])
  await deployChecked(job, openLambdaRollout(job, openModule(job, program)))
  const outputs = JSON.parse(await tools.read(program, ['output', '-json']))
  return { endpoint: ENDPOINT.safeParse(outputs.endpoint?.value).data }
}

function openModule(job: Job, program: string): LambdaTemplate<ModuleFunction> {
  const { io, tools, args } = job
  const apply = () => tools.run(program, ['apply', ...args])
  return {
    listFunctions: async () => listModuleFunctions(await tools.read(program, ['state', 'pull'])),
    apply: (kept) => withServingFiles(job, kept, apply),
    // An apply would take the kept rights away before it moves the aliases. Its next refresh finds
    // the aliases where the module wants them.
    async promote(functions, api) {
      await Promise.all(functions.map((each) => api.moveAlias(each)))
      const statements = functions.flatMap((each) => each.statements)
      if (!statements.some(({ Sid }) => Sid?.startsWith('Serving'))) return
      io.out('The aliases have moved. One more apply removes the rights of the previous version.\n')
      await apply()
    },
  }
}

/** During `work`, the module leaves the aliases on these versions. See its serving.tf. */
async function withServingFiles(
  { folder }: Job,
  kept: readonly AtVersion<ModuleFunction>[],
  work: () => Promise<void>,
): Promise<void> {
  const files = new Set(kept.map(({ zip }) => path.resolve(folder, zip, '..', SERVING_FILE)))
  const entries = kept.map(({ arn, version, statements }) => {
    const [, , , region, , , name] = arn.split(':')
    return [`${region}/${name}`, { version, statements }]
  })
  try {
    for (const file of files) {
      await mkdir(path.dirname(file), { recursive: true })
      await writeFile(file, JSON.stringify(Object.fromEntries(entries)))
    }
    await work()
  } finally {
    for (const file of files) await rm(file, { force: true })
  }
}

/** If both are installed, the one that wrote the lock file goes on, so that the state stays its own. */
async function chooseProgram({ tools, folder }: Job): Promise<string> {
  const lock = await readTextIfThere(path.join(folder, '.terraform.lock.hcl'))
  const names = lock?.includes('"terraform init"') ? ['terraform', 'tofu'] : ['tofu', 'terraform']
  const found = names.find((name) => tools.find(name) !== undefined)
  if (found !== undefined) return found
  throw new CommandError('neither tofu nor terraform is on the PATH: install one of them')
}
