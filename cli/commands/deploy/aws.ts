import { rm } from 'node:fs/promises'
import path from 'node:path'
import * as z from 'zod'
import { UNCHECKED_FILE } from '#cli/common/build/requirements/types.ts'
import { ENDPOINT } from '#cli/config/schema/endpoint.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import {
  type AwsChoices,
  readAwsChoices,
  selectCommonArguments,
  toCdkArguments,
  toEnvironment,
} from './aws-choices.ts'
import { type Deployed, findFlag, type Job, withScratchFile } from './job.ts'
import { deployToLambda, refuseUnchecked } from './lambda/deploy.ts'
import type { AtVersion, LambdaFunction } from './lambda/functions.ts'
import { runWithTerminalFallback } from './lambda/run-tool.ts'
import type { LambdaTemplate, Promotion } from './lambda/template.ts'

/** For each key of the config's `endpoint`, the prefix of that function's stack outputs. */
const IDS = { mutate: 'Mutate', validate: 'Validate', imageReview: 'ImageReview' }

const OUTPUTS = z.record(z.string(), z.string())
const LISTED = z.object({
  functions: z
    .array(
      z.object({ kind: z.string(), id: z.string(), arn: z.string(), alias: z.string().optional() }),
    )
    .default([]),
  /** The folder of the build. */
  bundles: z.string().default('dist'),
  /** The sum of the reserved concurrency of the template's functions. */
  reserved: z.number().optional(),
})

/** The CDK asks before it widens a right, and shows that change. Both tools may ask for an MFA code. */
const CDK = { summary: /✅|^\[?Warning/i, question: /\(TTY\) is not attached|MFA/ }
const OSLS = {
  summary: /Service deployed|No changes to deploy|did not include any changes|^Warning/,
  question: /MFA code required/,
}

/** Builds, and deploys the keys and then the functions. The keys' stack outlives the functions. */
export async function deployAws(job: Job): Promise<Deployed> {
  const choices = await readAwsChoices(job)
  if (findFlag(job.args, '--package', '-p'))
    refuseUnchecked(job, 'a saved package', 'osls deploy --package FOLDER')
  return deployToLambda(job, new Stacks(job, choices), toEnvironment(choices))
}

/** infra/serverless/serving.cjs reads the variables and the file that are set here. */
class Stacks implements LambdaTemplate<LambdaFunction> {
  readonly target = 'aws'
  readonly plainCommand = 'osls deploy'
  readonly profile: string | undefined
  readonly region: string | undefined
  readonly #job: Job
  readonly #choices: AwsChoices
  /**
   * osls runs twice, to publish and to promote. Both runs must package the same timestamp, or the
   * second would publish another version.
   */
  readonly #packagedAt = new Date().toISOString()
  #listed = LISTED.parse({})
  #outputs: Record<string, string> = {}

  constructor(job: Job, choices: AwsChoices) {
    this.#job = job
    this.#choices = choices
    this.profile = choices.profile
    this.region = choices.region
  }

  async listFunctions({ cleansUp } = { cleansUp: false }): Promise<LambdaFunction[]> {
    const args = ['countersign-functions', ...selectCommonArguments(this.#job.args)]
    this.#listed = LISTED.parse(await this.#runOsls(args, {}, cleansUp))
    return this.#listed.functions.map(({ id, ...each }) => ({
      ...each,
      latest: this.#outputs[`${id}LambdaFunctionQualifiedArn`]?.split(':').at(-1),
    }))
  }

  /**
   * The versions come from the stack outputs that our own run of osls returned, so they cannot be
   * those of a concurrent deployment.
   */
  listPublished(): Promise<LambdaFunction[]> {
    return this.listFunctions()
  }

  async readReserved(): Promise<number | undefined> {
    return this.#listed.reserved
  }

  hold(): Promise<void> {
    const text = 'This build has not passed the check of `countersign deploy`.\n'
    return writeWhole([{ file: this.#getUncheckedFile(), content: text }])
  }

  release(): Promise<void> {
    return rm(this.#getUncheckedFile(), { force: true })
  }

  #getUncheckedFile(): string {
    return path.resolve(this.#job.folder, this.#listed.bundles, UNCHECKED_FILE)
  }

  async apply(kept: readonly AtVersion[]): Promise<void> {
    await runWithTerminalFallback(
      this.#job,
      ['cdk', 'deploy', ...toCdkArguments(this.#choices)],
      CDK,
    )
    await this.#deployFunctions(kept, [])
  }

  /**
   * CloudFormation moves all aliases or none, and only then removes the permissions that were kept
   * for the previous version.
   */
  promote({ serving, checked }: Promotion<LambdaFunction>): Promise<void> {
    return this.#deployFunctions(serving, checked)
  }

  async #deployFunctions(serving: readonly AtVersion[], checked: readonly AtVersion[]) {
    const format = (functions: readonly AtVersion[]) =>
      functions.length === 0
        ? ''
        : JSON.stringify(Object.fromEntries(functions.map(({ kind, version }) => [kind, version])))
    const env = {
      COUNTERSIGN_SERVING_VERSIONS: format(serving),
      COUNTERSIGN_CHECKED_VERSIONS: format(checked),
      COUNTERSIGN_PACKAGED_AT: this.#packagedAt,
    }
    this.#outputs = OUTPUTS.parse(await this.#runOsls(['deploy', ...this.#job.args], env))
  }

  async readEndpoint(): Promise<Deployed['endpoint']> {
    const urls = Object.entries(IDS)
      .map(([key, id]) => [key, this.#outputs[`${id}Url`]?.replace(/\/$/, '')])
      .filter(([, url]) => url !== undefined)
    return ENDPOINT.safeParse(Object.fromEntries(urls)).data
  }

  /** Runs osls, and returns the JSON that our osls plugin wrote to the outputs file. */
  #runOsls(args: string[], variables: Record<string, string>, cleansUp = false): Promise<unknown> {
    const job = this.#job
    return withScratchFile('outputs.json', async (file) => {
      const options = { env: { ...variables, COUNTERSIGN_OUTPUTS_FILE: file }, cleansUp }
      if (findFlag(args, '--verbose', '--debug')) await job.tools.run('osls', args, options)
      else await runWithTerminalFallback(job, ['osls', ...args], OSLS, options)
      return JSON.parse((await readTextIfThere(file)) ?? '{}')
    })
  }
}
