import path from 'node:path'
import { parseArgs } from 'node:util'
import { parseDocument } from 'yaml'
import { CommandError } from '#cli/common/errors.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import type { Job } from './job.ts'

/**
 * Where osls is told to deploy. The CDK's stack of keys and our own calls to AWS must use the same
 * stage, region and profile.
 */
export interface AwsChoices {
  stage?: string | undefined
  region?: string | undefined
  profile?: string | undefined
}

const OPTIONS = {
  stage: { type: 'string', short: 's' },
  region: { type: 'string', short: 'r' },
  'aws-profile': { type: 'string' },
  config: { type: 'string', short: 'c' },
} as const

/** Reads the arguments for osls. Throws `CommandError` if one has no value, or the profile is not known. */
export async function readAwsChoices({ io, args, folder }: Job): Promise<AwsChoices> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS, strict: false })
  const read = (name: keyof typeof OPTIONS) => {
    const value = values[name]
    if (value === undefined) return undefined
    // osls also takes `-s=staging`.
    if (typeof value === 'string' && /^=?[^-=]/.test(value)) return value.replace(/^=/, '')
    throw new CommandError(`--${name} needs a value`)
  }
  // osls prefers the environment's login to `provider.profile`.
  const hasLogin = Boolean(io.env.AWS_PROFILE || io.env.AWS_ACCESS_KEY_ID)
  const file = path.resolve(folder, read('config') ?? 'serverless.yml')
  const profile = read('aws-profile') ?? (hasLogin ? undefined : await readProfile(file))
  return { stage: read('stage'), region: read('region'), profile }
}

async function readProfile(file: string): Promise<string | undefined> {
  const profile = parseDocument((await readTextIfThere(file)) ?? '').getIn(['provider', 'profile'])
  if (typeof profile !== 'string') return undefined
  if (!profile.includes('${')) return profile
  throw new CommandError(
    `provider.profile in ${path.basename(file)} has a variable that only osls can resolve, so the KMS keys could be created in another AWS account than the functions. To prevent that, name the profile with --aws-profile`,
  )
}

/** The arguments that choose the stack, without those that only `osls deploy` takes. */
export function selectCommonArguments(args: readonly string[]): string[] {
  const options = { ...OPTIONS, param: { type: 'string' } } as const
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true })
  return tokens.flatMap((each) =>
    each.kind === 'option' && each.name in options
      ? `--${each.name}=${each.value?.replace(/^=/, '')}`
      : [],
  )
}

/** The same choices as arguments of `cdk deploy`. */
export function toCdkArguments({ stage, region, profile }: AwsChoices): string[] {
  return [
    ...(stage === undefined ? [] : ['--context', `stage=${stage}`]),
    ...(region === undefined ? [] : ['--context', `region=${region}`]),
    ...(profile === undefined ? [] : ['--profile', profile]),
  ]
}

/**
 * The variables that make the build use the profile when it fetches keys to pin. The access key is
 * set to an empty string, which counts as unset.
 */
export function toEnvironment({ profile }: AwsChoices): Record<string, string> {
  return profile === undefined ? {} : { AWS_PROFILE: profile, AWS_ACCESS_KEY_ID: '' }
}
