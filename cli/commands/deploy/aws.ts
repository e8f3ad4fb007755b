import * as z from 'zod'
import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import {
  readAwsChoices,
  selectCommonArguments,
  toCdkArguments,
  toEnvironment,
} from './aws-choices.ts'
import { deployChecked } from './check.ts'
import { type Deployed, type Job, withScratchFile } from './job.ts'
import type { LambdaFunction } from './lambda/functions.ts'
import { warnOfLowQuota } from './lambda/quota.ts'
import { type LambdaTemplate, openLambdaRollout } from './lambda/rollout.ts'

/** By key in `endpoint`: what the names of a function's outputs start with. */
const IDS = { mutate: 'Mutate', validate: 'Validate', imageReview: 'ImageReview' }

const OUTPUTS = z.record(z.string(), z.string())
const LISTED = z.object({
  functions: z
    .array(
      z.object({ kind: z.string(), id: z.string(), arn: z.string(), alias: z.string().optional() }),
    )
    .default([]),
})

/** Builds, and deploys the keys and then the functions. The keys' stack outlives the functions. */
export async function deployAws(job: Job): Promise<Deployed> {
  const { tools, args } = job
  const choices = await readAwsChoices(job)
  await warnOfLowQuota(job, 'aws', choices)
  await tools.run('npm', ['run', '--silent', 'build'], { env: toEnvironment(choices) })
  let outputs: Record<string, string> = {}
  const deployFunctions = async (env = {}) => {
    outputs = OUTPUTS.parse(await runOsls(job, ['deploy', ...args], env))
  }
  const stack: LambdaTemplate<LambdaFunction> = {
    async listFunctions() {
      const listed = await runOsls(job, ['countersign-functions', ...selectCommonArguments(args)])
      return LISTED.parse(listed).functions.map(({ id, ...each }) => ({
        ...each,
        latest: outputs[`${id}LambdaFunctionQualifiedArn`]?.split(':').at(-1),
      }))
    },
    async apply(kept) {
      await tools.run('cdk', ['deploy', ...toCdkArguments(choices)])
      const versions = Object.fromEntries(kept.map(({ kind, version }) => [kind, version]))
      const env = { COUNTERSIGN_SERVING_VERSIONS: kept.length > 0 ? JSON.stringify(versions) : '' }
      await deployFunctions(env)
    },
    promote: () => deployFunctions(),
  }
  await deployChecked(job, openLambdaRollout(job, stack, choices.profile))
  const urls = Object.entries(IDS)
    .map(([key, id]) => [key, outputs[`${id}Url`]?.replace(/\/$/, '')])
    .filter(([, url]) => url !== undefined)
  return { endpoint: ENDPOINT.safeParse(Object.fromEntries(urls)).data }
}

/** Returns what the package's plugin for osls has written. */
function runOsls({ tools }: Job, args: string[], env = {}): Promise<unknown> {
  return withScratchFile('outputs.json', async (file) => {
    await tools.run('osls', args, { env: { ...env, COUNTERSIGN_OUTPUTS_FILE: file } })
    return JSON.parse((await readTextIfThere(file)) ?? '{}')
  })
}
