/** `countersign build` writes this file beside the bundles. Every template reads it. */
export const REQUIREMENTS_FILE = 'requirements.json'

/** While this file is beside the Terraform module's zip files, the aliases stay where they are. */
export const SERVING_FILE = 'serving.json'

/** While this file is in a build's folder, only `countersign deploy` can have osls deploy that build. */
export const UNCHECKED_FILE = 'unchecked.txt'

export type FunctionName = 'mutate' | 'validate' | 'image-review' | 'controller'

/** What the built functions need from their platform. It names secrets, but contains none. */
export interface Requirements {
  version: 1
  /** The version of Countersign that made the build. */
  countersign: string
  /** `kms.region`. */
  region: string | null
  /** The config's `endpoint`, if it is one URL for all functions. */
  endpoint: string | null
  /** The hosts that clusters with `mtls` call. */
  mtlsHosts: readonly string[]
  /** Whether the functions' log lines embed CloudWatch metrics. */
  metrics: boolean
  policyBundle: { source: 's3' | 'url' | 'r2'; maxAgeSeconds: number } | null
  /** The built functions. Each is in `lambda/NAME`. */
  functions: Partial<Record<FunctionName, FunctionRequirements>>
  /** The functions in the built Workers. */
  workerFunctions?: Requirements['functions']
  /** The clusters that the controller runs for. */
  schedules: readonly Schedule[]
}

export interface FunctionRequirements {
  /** The longest that a caller waits for it, or `null` for the controller. Its timeout must be longer. */
  callerTimeoutSeconds: number | null
  /** The environment variables that the template has to set. Secrets read at run time are not listed. */
  variables: readonly string[]
  permissions: readonly Permission[]
  /** Present if it logs in elsewhere with its AWS identity, which takes credentials but no permission. */
  usesAwsIdentity?: true
}

/** What a permission is for. A template's parameters replace or remove permissions by purpose. */
export type Purpose =
  | 'sealing-key'
  | 'signing-keys'
  | 'signer-revocation'
  | 'policy-key'
  | 'policy-bundle'
  | 'registry-login'
  | 'registry-read'
  | 'registry-pull-through'
  | 'azure-login'
  | 'cluster-login'
  | 'events'
  | 'secrets'

/**
 * An IAM statement that allows. A function can have several of one purpose. Strings may contain
 * `${AWS::Partition}`, `${AWS::Region}` and `${AWS::AccountId}`, for where it is deployed.
 */
export interface Permission {
  purpose: Purpose
  actions: readonly string[]
  resources: readonly string[]
  /** Conditions on the call, such as the MAC algorithm. They hold for any resource. */
  conditions: readonly Condition[]
  /**
   * Set for keys that are named by alias: `resources` then covers all keys of an account and region,
   * and the statement also needs `ForAnyValue:StringEquals` on `kms:ResourceAliases` with these.
   */
  aliases?: readonly string[]
}

export interface Condition {
  test: string
  variable: string
  values: readonly string[]
}

export interface Schedule {
  cluster: string
  intervalMinutes: number
  sync: boolean
  audit: boolean
  /** Present if the controller refreshes the verified list. */
  replacements?: { alarmSeconds: number }
}
