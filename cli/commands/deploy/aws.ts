import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { readAwsChoices, toCdkArguments, toEnvironment } from './aws-choices.ts'
import { type Deployed, type Job, withScratchFile } from './job.ts'
import { warnOfLowQuota } from './quota.ts'

/** The outputs of the functions' stack, by their keys in `endpoint`. */
const OUTPUTS = { mutate: 'MutateUrl', validate: 'ValidateUrl', imageReview: 'ImageReviewUrl' }

/** Builds, and deploys the keys and then the functions. The keys' stack outlives the functions. */
export async function deployAws(job: Job): Promise<Deployed> {
  const { tools, args } = job
  const choices = await readAwsChoices(job)
  await warnOfLowQuota(job, 'aws', choices)
  await tools.run('npm', ['run', '--silent', 'build'], { env: toEnvironment(choices) })
  await tools.run('cdk', ['deploy', ...toCdkArguments(choices)])
  return withScratchFile('outputs.json', async (file) => {
    // The package's plugin for osls writes this file.
    await tools.run('osls', ['deploy', ...args], { env: { COUNTERSIGN_OUTPUTS_FILE: file } })
    const outputs: Record<string, string> = JSON.parse((await readTextIfThere(file)) ?? '{}')
    const urls = Object.entries(OUTPUTS)
      .map(([key, output]) => [key, outputs[output]?.replace(/\/$/, '')])
      .filter(([, url]) => url !== undefined)
    return { endpoint: ENDPOINT.safeParse(Object.fromEntries(urls)).data }
  })
}
