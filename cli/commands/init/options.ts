import { CommandError } from '#cli/common/errors.ts'
import { checkGlob } from '#cli/common/image-glob.ts'
import type { Format } from '#cli/common/io.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'
import { ENDPOINT_URL } from '#cli/config/schema/endpoint.ts'
import { AWS_REGION, getRejection } from '#cli/config/schema/values.ts'
import { findEcrApi } from '#functions/adapters/registry-credentials/hosts.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { findProvider, findRegistry, listRegistries } from './images.ts'

export const TARGET_NAMES = ['aws', 'terraform', 'cloudflare', 'server'] as const

/** Whether a target deploys to AWS Lambda, with its keys in KMS. */
export function isOnAws(target: InitOptions['target']): boolean {
  return target === 'aws' || target === 'terraform'
}

export interface InitOptions {
  example?: string
  target?: (typeof TARGET_NAMES)[number]
  cluster: string
  images?: string[]
  defaultDeny?: true
  endpoint?: string
  region?: string
  certificateArn?: string
  package?: string
  localKey?: true
  publicKey?: string
  certificateIdentity?: string
  certificateIdentityRegexp?: string
  certificateOidcIssuer?: string
  registryLogin?: string[]
  output: Format
}

const CERTIFICATE_ARN = /^arn:aws[a-z-]*:acm:([a-z0-9-]+):\d{12}:certificate\/[\w-]+$/
const KEY_ARN = /^awskms:\/\/\/arn:aws[a-z-]*:kms:([a-z0-9-]+):/
const DEFAULT_REGION = 'eu-central-1'

export function resolveRegion(options: InitOptions): string {
  return findRegion(options) ?? DEFAULT_REGION
}

/** Returns `--region`, or else the region of the certificate, of ECR or of the key, in that order. */
export function findRegion(options: InitOptions): string | undefined {
  const { region, certificateArn = '', images, publicKey = '' } = options
  const ecr = listRegistries(images)
    .map(findEcrApi)
    .find((api) => api?.service === 'ecr')
  return (
    region ??
    CERTIFICATE_ARN.exec(certificateArn)?.[1] ??
    ecr?.region ??
    KEY_ARN.exec(publicKey)?.[1]
  )
}

/**
 * Regions without Function URLs: Lambda's guide says so, or CloudFormation's schemas for the region
 * have no `AWS::Lambda::Url`.
 */
export const REGIONS_WITHOUT_FUNCTION_URLS = [
  'ap-east-2',
  'ap-south-2',
  'ap-southeast-4',
  'ap-southeast-5',
  'ap-southeast-6',
  'ap-southeast-7',
  'ca-west-1',
  'cn-northwest-1',
  'eu-central-2',
  'eu-south-2',
  'il-central-1',
  'me-central-1',
  'mx-central-1',
  'us-gov-east-1',
  'us-gov-west-1',
]

/** A warning if the project would get Function URLs where there are none. AWS may have added them since. */
export function explainRegionRisk(options: InitOptions): string | undefined {
  const region = resolveRegion(options)
  const hasUrls = isOnAws(options.target) && options.endpoint === undefined
  return hasUrls && REGIONS_WITHOUT_FUNCTION_URLS.includes(region)
    ? `Lambda has no Function URLs in ${region}, so this project would fail to deploy after it has made its KMS keys. Create the project again in an empty folder, with --endpoint and --certificate-arn for an HTTP API, or with another --region`
    : undefined
}

/** Throws `CommandError` listing every option that is invalid in a config or for the target. */
export function checkOptions(options: InitOptions): void {
  throwIfAny('invalid value for', [
    ...checkValues(options),
    ...checkImages(options),
    ...checkLogins(options),
  ])
  throwIfAny('missing or conflicting option', [
    ...checkDefaultDeny(options),
    ...checkTarget(options),
    ...checkCertificate(options),
  ])
}

function throwIfAny(problem: string, errors: readonly Diagnostic[]): void {
  if (errors.length === 0) return
  const list = errors.map(({ path }) => path).join(', ')
  throw new CommandError(`${problem} ${list}`, { errors })
}

function checkValues({ cluster, endpoint, region }: InitOptions): Diagnostic[] {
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
      getRejection(rule, value) ??
      (isPlain ? undefined : 'must not contain a quote, backslash or #, or end with a colon')
    return message === undefined ? [] : [{ path: option, message }]
  })
}

function checkImages({ images = [] }: InitOptions): Diagnostic[] {
  return images.flatMap((glob) => {
    const message = checkGlob(glob)
    return message === undefined ? [] : [{ path: `--images ${JSON.stringify(glob)}`, message }]
  })
}

function checkLogins({ registryLogin = [], images = ['*'] }: InitOptions): Diagnostic[] {
  const named = images.map(findRegistry)
  const explain = (host: string) => {
    if (findRegistry(`${host}/*`) !== host)
      return 'expected the host of a registry as images name it, such as registry.example.com: in lower case, and without a scheme or path. Separate hosts by spaces'
    if (findProvider(host) === 'amazon')
      return "ECR's passwords expire, so the functions log in with AWS credentials. Name the registry in --images, and leave out this option"
    return named.includes(host) || named.includes(undefined)
      ? undefined
      : `no glob of --images names this registry. Name one of ${listRegistries(images).join(', ')}`
  }
  return registryLogin.flatMap((host, index) => {
    const message = explain(host)
    // A value that is not a host may hold a password, so it is not repeated.
    return message === undefined
      ? []
      : [
          {
            path:
              registryLogin.length > 1 ? `--registry-login, host ${index + 1}` : '--registry-login',
            message,
          },
        ]
  })
}

function checkDefaultDeny({ defaultDeny, images = ['*'] }: InitOptions): Diagnostic[] {
  if (!defaultDeny || !images.some((glob) => /^\*+$/.test(glob))) return []
  const message =
    "requires --images with the globs of your own images, such as 'ghcr.io/your-org/*'. Otherwise the first policy asks for your signature on every image, and no vendor's image can pass"
  return [{ path: '--default-deny', message }]
}

function checkTarget({ target, endpoint, region, package: spec }: InitOptions): Diagnostic[] {
  if (target === undefined) {
    return spec === undefined ? [] : [{ path: '--package', message: 'requires --target' }]
  }
  const errors: Diagnostic[] = []
  if (!isOnAws(target) && region !== undefined) {
    errors.push({
      path: '--region',
      message: `applies to AWS KMS, which --target ${target} does not use`,
    })
  }
  const [form, pattern] =
    target === 'server'
      ? ['https://host[:port]', /^https:\/\/([a-z0-9.-]+|\[[0-9a-f:]+\])(:\d+)?\/?$/i]
      : ['https://host', /^https:\/\/[a-z0-9.-]+\/?$/i]
  // AWS and Cloudflare can assign a URL, but a server needs one from the user.
  if (endpoint === undefined ? target === 'server' : !pattern.test(endpoint)) {
    errors.push({ path: '--endpoint', message: `expected ${form} for --target ${target}` })
  }
  return errors
}

function checkCertificate(options: InitOptions): Diagnostic[] {
  const { target, endpoint, certificateArn } = options
  const invalid = (message: string) => [{ path: '--certificate-arn', message }]
  if (!isOnAws(target) || endpoint === undefined) {
    return certificateArn === undefined
      ? []
      : invalid('requires --endpoint, and --target aws or terraform')
  }
  const region = CERTIFICATE_ARN.exec(certificateArn ?? '')?.[1]
  if (region === undefined) {
    return invalid(
      `expected the ARN of an ACM certificate for ${new URL(endpoint).host}; or omit --endpoint to use Function URLs, which need no certificate`,
    )
  }
  return region === resolveRegion(options)
    ? []
    : invalid(`is in ${region}, but must be in the API's region, ${resolveRegion(options)}`)
}
