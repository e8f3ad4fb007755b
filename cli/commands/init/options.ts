import { CommandError } from '#cli/common/errors.ts'
import type { Format } from '#cli/common/io.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'
import { ENDPOINT_URL } from '#cli/config/schema/endpoint.ts'
import { AWS_REGION, rejectionOf } from '#cli/config/schema/values.ts'
import type { Diagnostic } from '#shared/errors.ts'

/** Where a project can be deployed. */
export const TARGET_NAMES = ['aws', 'cloudflare', 'server'] as const

export interface InitOptions {
  target?: (typeof TARGET_NAMES)[number]
  cluster: string
  endpoint?: string
  region?: string
  certificateArn?: string
  key?: true
  output: Format
}

const CERTIFICATE_ARN = /^arn:aws[a-z-]*:acm:([a-z0-9-]+):\d{12}:certificate\/[\w-]+$/
const DEFAULT_REGION = 'eu-central-1'

/** The region of keys and functions: the one given, or else that of the certificate. */
export function regionOf({ region, certificateArn = '' }: InitOptions): string {
  return region ?? CERTIFICATE_ARN.exec(certificateArn)?.[1] ?? DEFAULT_REGION
}

/** Throws `CommandError` listing every option that the config or the target could not take. */
export function checkOptions(options: InitOptions): void {
  refuse('cannot be in a config', configErrors(options))
  refuse('cannot be used like this', [...targetErrors(options), ...certificateErrors(options)])
}

function refuse(why: string, errors: readonly Diagnostic[]): void {
  if (errors.length === 0) return
  const list = errors.map(({ path }) => path).join(', ')
  throw new CommandError(`${why}: ${list}`, { errors })
}

function configErrors({ cluster, endpoint, region }: InitOptions): Diagnostic[] {
  const rules = [
    ['--cluster', cluster, CLUSTER_NAME],
    ['--endpoint', endpoint, ENDPOINT_URL],
    ['--region', region, AWS_REGION],
  ] as const
  return rules.flatMap(([option, value, rule]): Diagnostic[] => {
    if (value === undefined) return []
    // The value is written into YAML unquoted.
    const isPlain = !/['"\\#]|:( |$)/.test(value)
    const message =
      rejectionOf(rule, value) ??
      (isPlain ? undefined : 'expected no quote, backslash or #, and no colon at the end')
    return message === undefined ? [] : [{ path: option, message }]
  })
}

function targetErrors({ target, endpoint, region }: InitOptions): Diagnostic[] {
  if (target === undefined) return []
  const errors: Diagnostic[] = []
  if (target !== 'aws' && region !== undefined) {
    errors.push({
      path: '--region',
      message: `is for AWS KMS, which --target ${target} does without`,
    })
  }
  const [form, pattern] =
    target === 'server'
      ? ['https://host[:port]', /^https:\/\/([a-z0-9.-]+|\[[0-9a-f:]+\])(:\d+)?\/?$/i]
      : ['https://host', /^https:\/\/[a-z0-9.-]+\/?$/i]
  // A cloud can assign an address. That of a server only its owner knows.
  if (endpoint === undefined ? target === 'server' : !pattern.test(endpoint)) {
    errors.push({ path: '--endpoint', message: `expected ${form} for --target ${target}` })
  }
  return errors
}

function certificateErrors(options: InitOptions): Diagnostic[] {
  const { target, endpoint, certificateArn } = options
  const fault = (message: string) => [{ path: '--certificate-arn', message }]
  if (target !== 'aws' || endpoint === undefined) {
    return certificateArn === undefined ? [] : fault('is for --target aws with --endpoint')
  }
  const region = CERTIFICATE_ARN.exec(certificateArn ?? '')?.[1]
  if (region === undefined) {
    return fault(
      `expected the ARN of the ACM certificate of ${new URL(endpoint).host}; without --endpoint, AWS assigns URLs that need none`,
    )
  }
  return region === regionOf(options)
    ? []
    : fault(`is in ${region}, and an API in ${regionOf(options)} needs one of its own region`)
}
