import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import type { Deployed, Job } from './job.ts'
import { warnOfLowQuota } from './quota.ts'

/** Builds, and applies main.tf. The endpoint is its output `endpoint`. */
export async function deployTerraform(job: Job): Promise<Deployed> {
  const { tools, args } = job
  const program = await chooseProgram(job)
  await warnOfLowQuota(job, 'terraform')
  await tools.run('npm', ['run', '--silent', 'build'])
  if (!job.isRepeat) await tools.run(program, ['init'])
  await tools.run(program, ['apply', ...args])
  const outputs = JSON.parse(await tools.read(program, ['output', '-json']))
  return { endpoint: ENDPOINT.safeParse(outputs.endpoint?.value).data }
}

/** If both are installed, the one that wrote the lock file goes on, so that the state stays its own. */
async function chooseProgram({ tools, folder }: Job): Promise<string> {
  const lock = await readTextIfThere(path.join(folder, '.terraform.lock.hcl'))
  const names = lock?.includes('"terraform init"') ? ['terraform', 'tofu'] : ['tofu', 'terraform']
  const found = names.find((name) => tools.find(name) !== undefined)
  if (found !== undefined) return found
  throw new CommandError('neither tofu nor terraform is on the PATH: install one of them')
}
